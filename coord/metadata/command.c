/*
 * Encodes and decodes commands. Each command has one function that lists its fields. That function
 * reads or writes, depending on which end the codec has. So the two directions cannot differ.
 */
#include "coord/metadata/command.h"

#include <errno.h>
#include <limits.h>

#include "proto/wire.h"

/* Exactly one of `r` and `w` is set. */
struct codec {
    struct wire_reader *r;
    struct wire_writer *w;
    size_t start; /* where the command begins in the writer's buffer */
};

#define CODEC_FIELD(name, type)                                                                    \
    static void codec_##name(const struct codec *k, type *value)                                   \
    {                                                                                              \
        if (k->w != nullptr)                                                                       \
            wire_put_##name(k->w, *value);                                                         \
        else                                                                                       \
            *value = wire_get_##name(k->r);                                                        \
    }
CODEC_FIELD(i8, int8_t)
CODEC_FIELD(i16, int16_t)
CODEC_FIELD(i32, int32_t)
CODEC_FIELD(i64, int64_t)
CODEC_FIELD(bool, bool)
CODEC_FIELD(uuid, struct uuid)
#undef CODEC_FIELD

static void codec_u8(const struct codec *k, uint8_t *value)
{
    int8_t same = (int8_t)*value;
    codec_i8(k, &same);
    *value = (uint8_t)same;
}

static void codec_slice(const struct codec *k, struct slice *value)
{
    if (k->w != nullptr)
        wire_put_bytes(k->w, true, false, *value);
    else
        *value = wire_get_bytes(k->r, true, false);
}

/* Codes a name that each item of a list repeats. A client sends it only once, so a small request
 * could make a huge command. Once the command is too large anyway, the name is left out. */
static void codec_repeated(const struct codec *k, struct slice *name)
{
    bool too_large = k->w != nullptr && k->w->out->size - k->start > QUORUM_COMMAND_BYTES_MAX;
    struct slice nothing = SLICE("");
    codec_slice(k, too_large ? &nothing : name);
}

static void codec_nullable(const struct codec *k, struct slice *value)
{
    if (k->w != nullptr)
        wire_put_bytes(k->w, true, true, *value);
    else
        *value = wire_get_bytes(k->r, true, true);
}

/* Codes the count of an array, and allocates the array when reading. A count of -1 is kept, because
 * some commands give it a meaning. */
static void *codec_array(const struct codec *k, void *items, int32_t *count, struct wire_item item)
{
    if (k->w == nullptr)
        return wire_get_array(k->r, true, true, item, count);
    wire_put_count(k->w, true, true, *count);
    return items;
}

/* Codes an array. The loop's body codes one item, which has at least `size_min` bytes. It expands
 * to two statements. */
#define CODEC_FOR_EACH(k, item, items, count, size_min)                                            \
    (items) = codec_array(k, items, &(count), (struct wire_item){size_min, sizeof(*(items))});     \
    FOR_EACH (item, items, count)

static void codec_configs(const struct codec *k, struct image_config **configs, int32_t *count)
{
    CODEC_FOR_EACH (k, config, *configs, *count, 2) {
        codec_slice(k, &config->name);
        codec_nullable(k, &config->value);
    }
}

static void codec_assignments(const struct codec *k, struct command_assignment **assignments,
                              int32_t *count)
{
    CODEC_FOR_EACH (k, assignment, *assignments, *count, 5) {
        codec_i32(k, &assignment->partition_index);
        CODEC_FOR_EACH (k, id, assignment->broker_ids, assignment->broker_ids_count, 4)
            codec_i32(k, id);
    }
}

static void codec_partitions(const struct codec *k, struct command_partition **partitions,
                             int32_t *count)
{
    CODEC_FOR_EACH (k, partition, *partitions, *count, 5) {
        codec_repeated(k, &partition->topic);
        codec_i32(k, &partition->partition);
    }
}

static void fields_form_cluster(const struct codec *k, struct form_cluster *c)
{
    codec_slice(k, &c->cluster_id);
    codec_i64(k, &c->time_ms);
    codec_configs(k, &c->configs, &c->configs_count);
}

static void fields_register_broker(const struct codec *k, struct register_broker *c)
{
    codec_i32(k, &c->node_id);
    codec_uuid(k, &c->incarnation);
    codec_i64(k, &c->clean_epoch);
    codec_nullable(k, &c->rack);
    CODEC_FOR_EACH (k, endpoint, c->endpoints, c->endpoints_count, 8) {
        codec_slice(k, &endpoint->listener);
        codec_slice(k, &endpoint->host);
        codec_i32(k, &endpoint->port);
        codec_i16(k, &endpoint->security_protocol);
    }
}

static void fields_broker_change(const struct codec *k, struct broker_change *c)
{
    codec_i32(k, &c->node_id);
    codec_i64(k, &c->broker_epoch);
}

static void fields_fence_brokers(const struct codec *k, struct fence_brokers *c)
{
    CODEC_FOR_EACH (k, broker, c->brokers, c->brokers_count, 12)
        fields_broker_change(k, broker);
}

static void fields_demote_broker(const struct codec *k, struct demote_broker *c)
{
    fields_broker_change(k, &c->broker);
    codec_i8(k, &c->demotion.kind);
    codec_i32(k, &c->demotion.count);
    codec_nullable(k, &c->demotion.cause);
    codec_nullable(k, &c->demotion.partitions);
}

static void codec_subject_settings(const struct codec *k, struct subject_settings *s)
{
    codec_i8(k, &s->compatibility);
    codec_i8(k, &s->normalize);
    codec_i8(k, &s->mode);
}

static void codec_subject_seen(const struct codec *k, struct subject_seen *s)
{
    codec_slice(k, &s->name);
    codec_i64(k, &s->revision);
    codec_subject_settings(k, &s->settings);
    codec_slice(k, &s->holder);
}

static void fields_put_schema(const struct codec *k, struct put_schema *c)
{
    codec_subject_seen(k, &c->subject);
    codec_i32(k, &c->version);
    codec_bool(k, &c->deleted);
    codec_i32(k, &c->schema.id);
    codec_i8(k, &c->schema.type);
    FOR_EACH (key, c->schema.keys, SCHEMA_KEYS)
        codec_uuid(k, key);
    codec_slice(k, &c->schema.metadata);
    codec_slice(k, &c->schema.text);
    CODEC_FOR_EACH (k, r, c->references, c->references_count, 11) {
        codec_slice(k, &r->name);
        codec_slice(k, &r->given_subject);
        codec_slice(k, &r->subject);
        codec_i32(k, &r->version);
        codec_i32(k, &r->id);
    }
}

static void fields_delete_schemas(const struct codec *k, struct delete_schemas *c)
{
    codec_subject_seen(k, &c->subject);
    codec_i32(k, &c->version);
    codec_bool(k, &c->permanent);
}

static void fields_set_subject(const struct codec *k, struct set_subject *c)
{
    codec_subject_seen(k, &c->subject);
    codec_subject_settings(k, &c->settings);
}

static void fields_follow_schemas(const struct codec *k, struct follow_schemas *c)
{
    codec_slice(k, &c->mirror);
    codec_i8(k, &c->from);
    codec_i8(k, &c->to);
    codec_i32(k, &c->highest_id);
}

static void fields_drop_schema(const struct codec *k, struct drop_schema *c)
{
    codec_subject_seen(k, &c->subject);
    codec_i32(k, &c->version);
    codec_bool(k, &c->keeps_id);
}

static void fields_skip_schema_ids(const struct codec *k, struct skip_schema_ids *c)
{
    codec_i32(k, &c->count);
}

static void fields_create_topic(const struct codec *k, struct create_topic *c)
{
    codec_slice(k, &c->name);
    codec_uuid(k, &c->topic_id);
    codec_i32(k, &c->partitions);
    codec_i16(k, &c->replication_factor);
    codec_assignments(k, &c->assignments, &c->assignments_count);
    codec_configs(k, &c->configs, &c->configs_count);
}

static void fields_delete_topic(const struct codec *k, struct delete_topic *c)
{
    codec_uuid(k, &c->topic_id);
}

static void fields_delete_and_keep(const struct codec *k, struct delete_and_keep *c)
{
    codec_uuid(k, &c->topic_id);
    codec_i64(k, &c->time_ms);
    codec_i64(k, &c->until_ms);
}

static void fields_purge_topic(const struct codec *k, struct purge_topic *c)
{
    codec_uuid(k, &c->topic_id);
    codec_i64(k, &c->deleted_index);
}

static void fields_undelete_topic(const struct codec *k, struct undelete_topic *c)
{
    codec_uuid(k, &c->topic_id);
    codec_i64(k, &c->deleted_index);
    codec_slice(k, &c->name);
    fields_delete_and_keep(k, &c->replaced);
}

static void fields_create_partitions(const struct codec *k, struct create_partitions *c)
{
    codec_slice(k, &c->topic);
    codec_i32(k, &c->count);
    codec_assignments(k, &c->assignments, &c->assignments_count);
}

static void codec_config_ops(const struct codec *k, struct command_config_op **ops, int32_t *count)
{
    CODEC_FOR_EACH (k, op, *ops, *count, 3) {
        codec_slice(k, &op->name);
        codec_i8(k, &op->operation);
        codec_nullable(k, &op->value);
    }
}

static void fields_alter_configs(const struct codec *k, struct alter_configs *c)
{
    codec_nullable(k, &c->topic);
    codec_bool(k, &c->replace_all);
    codec_config_ops(k, &c->ops, &c->ops_count);
}

static void fields_alter_resource(const struct codec *k, struct alter_resource *c)
{
    codec_i8(k, &c->kind);
    codec_slice(k, &c->name);
    codec_bool(k, &c->replace_all);
    codec_config_ops(k, &c->ops, &c->ops_count);
}

static void fields_alter_reassignment(const struct codec *k, struct alter_reassignment *c)
{
    codec_slice(k, &c->topic);
    codec_i32(k, &c->partition);
    CODEC_FOR_EACH (k, id, c->replicas, c->replicas_count, 4)
        codec_i32(k, id);
    codec_bool(k, &c->allow_factor_change);
}

static void fields_replica_failed(const struct codec *k, struct replica_failed *c)
{
    codec_i32(k, &c->node_id);
    codec_i64(k, &c->broker_epoch);
    codec_uuid(k, &c->topic_id);
    codec_i32(k, &c->partition);
    codec_bool(k, &c->serves);
}

static void codec_log_report(const struct codec *k, struct log_report *r)
{
    codec_i8(k, &r->condition);
    codec_i64(k, &r->start_offset);
    codec_i64(k, &r->end_offset);
    codec_i32(k, &r->epochs_count);
    if (k->r != nullptr && (r->condition < 0 || r->condition >= LOG_CONDITIONS ||
                            r->epochs_count < 0 || r->epochs_count > LOG_REPORT_EPOCHS)) {
        wire_fail(k->r, -EBADMSG);
        return;
    }
    FOR_EACH (epoch, r->epochs, r->epochs_count) {
        codec_i32(k, &epoch->epoch);
        codec_i64(k, &epoch->start_offset);
    }
}

static void fields_report_logs(const struct codec *k, struct report_logs *c)
{
    codec_i32(k, &c->node_id);
    codec_i64(k, &c->broker_epoch);
    CODEC_FOR_EACH (k, log, c->logs, c->logs_count, 45) {
        codec_uuid(k, &log->topic_id);
        codec_i32(k, &log->partition);
        codec_i32(k, &log->leader_epoch);
        codec_log_report(k, &log->report);
        if (k->r != nullptr)
            log->report.node_id = c->node_id;
    }
}

static void fields_alter_partition(const struct codec *k, struct alter_partition *c)
{
    codec_i32(k, &c->node_id);
    codec_i64(k, &c->broker_epoch);
    codec_uuid(k, &c->topic_id);
    codec_i32(k, &c->partition);
    codec_i32(k, &c->leader_epoch);
    codec_i32(k, &c->partition_epoch);
    CODEC_FOR_EACH (k, member, c->isr, c->isr_count, 12) {
        codec_i32(k, &member->node_id);
        codec_i64(k, &member->broker_epoch);
    }
}

static void fields_tier_commit(const struct codec *k, struct tier_commit *c)
{
    codec_uuid(k, &c->topic_id);
    codec_i32(k, &c->partition);
    codec_i32(k, &c->leader_epoch);
    codec_i64(k, &c->version);
    codec_i64(k, &c->start_offset);
    codec_i64(k, &c->end_offset);
    codec_i32(k, &c->last_epoch);
    codec_i64(k, &c->bytes);
    codec_i64(k, &c->objects);
    codec_nullable(k, &c->index);
}

static void fields_elect_leaders(const struct codec *k, struct elect_leaders *c)
{
    codec_bool(k, &c->unclean);
    codec_partitions(k, &c->partitions, &c->partitions_count);
}

static void fields_allocate_producer_ids(const struct codec *k, struct allocate_producer_ids *c)
{
    codec_i32(k, &c->node_id);
}

static void fields_put_group(const struct codec *k, struct put_group *c)
{
    codec_i32(k, &c->slot);
    codec_i32(k, &c->slot_epoch);
    codec_slice(k, &c->group);
    codec_nullable(k, &c->value);
}

static void fields_put_group_parts(const struct codec *k, struct put_group_parts *c)
{
    codec_i32(k, &c->slot);
    codec_i32(k, &c->slot_epoch);
    codec_slice(k, &c->group);
    codec_slice(k, &c->head);
    codec_bool(k, &c->whole);
    CODEC_FOR_EACH (k, part, c->parts, c->parts_count, 2) {
        codec_slice(k, &part->key);
        codec_nullable(k, &part->value);
    }
}

static void fields_commit_offsets(const struct codec *k, struct commit_offsets *c)
{
    codec_i32(k, &c->slot);
    codec_i32(k, &c->slot_epoch);
    codec_slice(k, &c->group);
    CODEC_FOR_EACH (k, offset, c->offsets, c->offsets_count, 34) {
        codec_repeated(k, &offset->topic);
        codec_i32(k, &offset->partition);
        codec_i64(k, &offset->offset);
        codec_i32(k, &offset->leader_epoch);
        codec_nullable(k, &offset->metadata);
        codec_i64(k, &offset->commit_time_ms);
        codec_i64(k, &offset->expire_time_ms);
    }
}

static void fields_delete_offsets(const struct codec *k, struct delete_offsets *c)
{
    codec_i32(k, &c->slot);
    codec_i32(k, &c->slot_epoch);
    codec_slice(k, &c->group);
    codec_partitions(k, &c->partitions, &c->partitions_count);
}

static void fields_put_shares(const struct codec *k, struct put_shares *c)
{
    codec_i32(k, &c->slot);
    codec_i32(k, &c->slot_epoch);
    codec_slice(k, &c->group);
    codec_bool(k, &c->reset);
    CODEC_FOR_EACH (k, share, c->shares, c->shares_count, 32) {
        codec_uuid(k, &share->topic_id);
        codec_i32(k, &share->partition);
        codec_i32(k, &share->state_partition);
        codec_i64(k, &share->start_offset);
    }
}

static void fields_note_share_starts(const struct codec *k, struct note_share_starts *c)
{
    CODEC_FOR_EACH (k, start, c->starts, c->starts_count, 40) {
        codec_slice(k, &start->group);
        codec_uuid(k, &start->topic_id);
        codec_i32(k, &start->partition);
        codec_i32(k, &start->leader_epoch);
        codec_i64(k, &start->state_epoch);
        codec_i64(k, &start->start_offset);
    }
}

static void fields_delete_shares(const struct codec *k, struct delete_shares *c)
{
    codec_i32(k, &c->slot);
    codec_i32(k, &c->slot_epoch);
    codec_slice(k, &c->group);
    CODEC_FOR_EACH (k, id, c->topic_ids, c->topic_ids_count, 16)
        codec_uuid(k, id);
}

static void fields_init_txn_producer(const struct codec *k, struct init_txn_producer *c)
{
    codec_slice(k, &c->transactional_id);
    codec_i32(k, &c->timeout_ms);
    codec_i64(k, &c->producer_id);
    codec_i16(k, &c->epoch);
    codec_i64(k, &c->now_ms);
}

static void codec_txn_producer(const struct codec *k, struct command_txn_producer *p)
{
    codec_slice(k, &p->transactional_id);
    codec_i64(k, &p->producer_id);
    codec_i16(k, &p->epoch);
}

static void fields_add_to_txn(const struct codec *k, struct add_to_txn *c)
{
    codec_txn_producer(k, &c->producer);
    codec_bool(k, &c->verify_only);
    codec_nullable(k, &c->group);
    CODEC_FOR_EACH (k, partition, c->partitions, c->partitions_count, 20) {
        codec_uuid(k, &partition->topic_id);
        codec_i32(k, &partition->partition);
    }
    codec_i64(k, &c->now_ms);
}

static void fields_commit_txn_offsets(const struct codec *k, struct commit_txn_offsets *c)
{
    codec_txn_producer(k, &c->producer);
    codec_bool(k, &c->add);
    codec_i64(k, &c->now_ms);
    fields_commit_offsets(k, &c->commit);
}

static void fields_end_txn(const struct codec *k, struct end_txn *c)
{
    codec_txn_producer(k, &c->producer);
    codec_bool(k, &c->commit);
    codec_i8(k, &c->version);
    codec_i64(k, &c->now_ms);
}

static void fields_time_out_txn(const struct codec *k, struct time_out_txn *c)
{
    codec_slice(k, &c->transactional_id);
    codec_i64(k, &c->start_ms);
    codec_i64(k, &c->now_ms);
}

static void fields_complete_txn(const struct codec *k, struct complete_txn *c)
{
    codec_txn_producer(k, &c->producer);
    codec_i64(k, &c->now_ms);
}

static void fields_forget_txn(const struct codec *k, struct forget_txn *c)
{
    codec_slice(k, &c->transactional_id);
    codec_i64(k, &c->updated_ms);
}

static void fields_alter_users(const struct codec *k, struct alter_users *c)
{
    CODEC_FOR_EACH (k, user, c->users, c->users_count, 9) {
        codec_slice(k, &user->name);
        codec_i8(k, &user->mechanism);
        codec_i32(k, &user->credential.iterations);
        codec_slice(k, &user->credential.salt);
        codec_slice(k, &user->credential.stored_key);
        codec_slice(k, &user->credential.server_key);
    }
    codec_slice(k, &c->secret);
}

static void fields_change_acls(const struct codec *k, struct change_acls *c)
{
    CODEC_FOR_EACH (k, acl, c->acls, c->acls_count, 7) {
        codec_u8(k, &acl->resource);
        codec_u8(k, &acl->pattern);
        codec_u8(k, &acl->operation);
        codec_u8(k, &acl->permission);
        codec_slice(k, &acl->name);
        codec_slice(k, &acl->principal);
        codec_slice(k, &acl->host);
    }
}

static void fields_form_with_users(const struct codec *k, struct form_with_users *c)
{
    fields_form_cluster(k, &c->form);
    fields_alter_users(k, &c->alter);
}

static void fields_create_token(const struct codec *k, struct create_token *c)
{
    codec_slice(k, &c->token.id);
    codec_slice(k, &c->token.owner);
    codec_slice(k, &c->token.requester);
    codec_slice(k, &c->token.renewers);
    codec_slice(k, &c->token.fingerprint);
    codec_i64(k, &c->token.issue_ms);
    codec_i64(k, &c->token.expiry_ms);
    codec_i64(k, &c->token.max_ms);
}

static void fields_expire_token(const struct codec *k, struct expire_token *c)
{
    codec_slice(k, &c->id);
    codec_i64(k, &c->time_ms);
    codec_i64(k, &c->expiry_ms);
}

static void fields_create_mirror(const struct codec *k, struct create_mirror *c)
{
    codec_slice(k, &c->name);
    codec_configs(k, &c->configs, &c->configs_count);
}

static void fields_delete_mirror(const struct codec *k, struct delete_mirror *c)
{
    codec_slice(k, &c->name);
    codec_bool(k, &c->stops);
    codec_i64(k, &c->time_ms);
}

static void fields_mirror_topic(const struct codec *k, struct mirror_topic *c)
{
    codec_slice(k, &c->mirror);
    codec_uuid(k, &c->source_id);
    codec_i32(k, &c->source_epoch);
    codec_i64(k, &c->time_ms);
    fields_create_topic(k, &c->create);
}

static void fields_change_mirrored(const struct codec *k, struct change_mirrored *c)
{
    codec_slice(k, &c->mirror);
    codec_i8(k, &c->from);
    codec_i8(k, &c->state);
    codec_nullable(k, &c->reason);
    codec_i64(k, &c->time_ms);
    codec_i64(k, &c->attempt);
    codec_i64(k, &c->limit_ms);
    codec_bool(k, &c->cuts);
    CODEC_FOR_EACH (k, topic, c->topics, c->topics_count, 33) {
        codec_uuid(k, &topic->topic_id);
        codec_uuid(k, &topic->source_id);
        CODEC_FOR_EACH (k, end, topic->ends, topic->ends_count, 17) {
            codec_i64(k, &end->offset);
            codec_i32(k, &end->epoch);
            codec_i32(k, &end->own_epoch);
            codec_nullable(k, &end->commits);
        }
    }
}

static void fields_copy_offsets(const struct codec *k, struct copy_offsets *c)
{
    fields_commit_offsets(k, &c->commit);
    codec_i64(k, &c->epochs);
}

static void fields_note_mirrored(const struct codec *k, struct note_mirrored *c)
{
    CODEC_FOR_EACH (k, note, c->notes, c->notes_count, 45) {
        codec_i8(k, &note->kind);
        codec_uuid(k, &note->topic_id);
        codec_i32(k, &note->partition);
        codec_i32(k, &note->leader_epoch);
        codec_i32(k, &note->epoch);
        codec_i64(k, &note->offset);
        codec_i64(k, &note->end_offset);
    }
}

static void fields_import_txns(const struct codec *k, struct import_txns *c)
{
    codec_i64(k, &c->time_ms);
    codec_i32(k, &c->coordinator_epoch);
    codec_bool(k, &c->replaces);
    CODEC_FOR_EACH (k, txn, c->txns, c->txns_count, 15) {
        codec_txn_producer(k, &txn->producer);
        codec_i32(k, &txn->timeout_ms);
    }
}

static void fields_put_mirror_point(const struct codec *k, struct put_mirror_point *c)
{
    codec_slice(k, &c->mirror);
    codec_slice(k, &c->value);
}

/* A field that was added later, stored as a tagged field. It is not written when zero, and reads as
 * zero when absent. */
struct later {
    uint32_t tag;
    int64_t *value;
};
constexpr int LATER_MAX = 4;

static int later_settings(struct subject_settings *s, uint32_t first, struct later out[LATER_MAX])
{
    out[first] = (struct later){first, &s->policy};
    out[first + 1] = (struct later){first + 1, &s->validate};
    return (int)first + 2;
}

static int later_fields(enum command_kind kind, void *command, struct later out[LATER_MAX])
{
    switch (kind) {
    case COMMAND_FORM_CLUSTER:
        out[0] = (struct later){0, &((struct form_cluster *)command)->level};
        return 1;
    case COMMAND_FORM_WITH_USERS:
        out[0] = (struct later){0, &((struct form_with_users *)command)->form.level};
        return 1;
    case COMMAND_REGISTER_BROKER:
        out[0] = (struct later){0, &((struct register_broker *)command)->level};
        out[1] = (struct later){1, &((struct register_broker *)command)->former_epoch};
        out[2] = (struct later){2, &((struct register_broker *)command)->new_disk};
        return 3;
    case COMMAND_DEMOTE_BROKER:
        out[0] = (struct later){0, &((struct demote_broker *)command)->demotion.fails_over};
        return 1;
    case COMMAND_ALTER_PARTITION:
        out[0] = (struct later){0, &((struct alter_partition *)command)->verdict};
        return 1;
    case COMMAND_INIT_TXN_PRODUCER:
        out[0] = (struct later){0, &((struct init_txn_producer *)command)->slot_epoch};
        return 1;
    case COMMAND_ADD_TO_TXN:
        out[0] = (struct later){0, &((struct add_to_txn *)command)->slot_epoch};
        return 1;
    case COMMAND_END_TXN:
        out[0] = (struct later){0, &((struct end_txn *)command)->slot_epoch};
        return 1;
    case COMMAND_COMPLETE_TXN:
        out[0] = (struct later){0, &((struct complete_txn *)command)->start_ms};
        out[1] = (struct later){1, &((struct complete_txn *)command)->slot_epoch};
        return 2;
    case COMMAND_REPLICA_FAILED:
        out[0] = (struct later){0, &((struct replica_failed *)command)->returned};
        return 1;
    case COMMAND_UNDELETE_TOPIC:
        out[0] = (struct later){0, &((struct undelete_topic *)command)->retention_from_ms};
        return 1;
    case COMMAND_PUT_SCHEMA:
        out[0] = (struct later){0, &((struct put_schema *)command)->time_ms};
        return later_settings(&((struct put_schema *)command)->subject.settings, 1, out);
    case COMMAND_DELETE_SCHEMAS:
        return later_settings(&((struct delete_schemas *)command)->subject.settings, 0, out);
    case COMMAND_DROP_SCHEMA:
        return later_settings(&((struct drop_schema *)command)->subject.settings, 0, out);
    case COMMAND_SET_SUBJECT:
        later_settings(&((struct set_subject *)command)->subject.settings, 0, out);
        return later_settings(&((struct set_subject *)command)->settings, 2, out);
    default:
        return 0;
    }
}

static void later_put(struct wire_writer *w, enum command_kind kind, void *command)
{
    struct later fields[LATER_MAX];
    int count = later_fields(kind, command, fields);
    uint32_t given = 0;
    for (int i = 0; i < count; i++)
        given += *fields[i].value != 0;
    wire_put_uvarint(w, given);
    for (int i = 0; i < count; i++) {
        if (*fields[i].value == 0)
            continue;
        size_t begin = wire_tag_begin(w, fields[i].tag);
        wire_put_i64(w, *fields[i].value);
        wire_tag_end(w, begin);
    }
}

/* An unknown field comes from newer software, which relies on it. So the command must not be
 * applied. */
static void later_get(struct wire_reader *r, enum command_kind kind, void *command)
{
    struct later fields[LATER_MAX];
    int count = later_fields(kind, command, fields);
    for (uint32_t left = wire_get_tag_count(r); left > 0 && r->err == 0; left--) {
        struct wire_tag tag = wire_tag_open(r);
        int i = 0;
        while (i < count && fields[i].tag != tag.id)
            i++;
        if (i == count)
            wire_fail(r, -EBADMSG);
        else
            *fields[i].value = wire_get_i64(r);
        wire_tag_close(r, tag);
    }
}

/* The copy is shallow: writing does not change what a field points to. */
#define COMMAND_ENCODE(KIND, number, level, name, type)                                            \
    struct buffer *command_encode_##name(struct buffer *out, const struct type *c)                 \
    {                                                                                              \
        struct wire_writer w;                                                                      \
        wire_writer_init(&w, out);                                                                 \
        struct type copy = *c;                                                                     \
        struct codec k = {.w = &w, .start = out->size};                                            \
        wire_put_i8(&w, number);                                                                   \
        fields_##type(&k, &copy);                                                                  \
        later_put(&w, COMMAND_##KIND, &copy);                                                      \
        wire_writer_deinit(&w);                                                                    \
        return out;                                                                                \
    }
COMMANDS(COMMAND_ENCODE)
#undef COMMAND_ENCODE

int command_decode(struct slice bytes, struct arena *arena, struct command *out)
{
    *out = (struct command){0};
    struct wire_reader r;
    wire_reader_init(&r, bytes, arena);
    struct codec k = {.r = &r};
    int8_t kind = wire_get_i8(&r);
    switch (kind) {
#define COMMAND_DECODE(KIND, number, level, name, type)                                            \
    case number:                                                                                   \
        fields_##type(&k, &out->name);                                                             \
        later_get(&r, COMMAND_##KIND, &out->name);                                                 \
        break;
        COMMANDS(COMMAND_DECODE)
#undef COMMAND_DECODE
    default:
        return -EBADMSG;
    }
    out->kind = (enum command_kind)kind;
    return r.err == 0 && wire_remaining(&r) != 0 ? -EBADMSG : r.err;
}

const char *command_name(enum command_kind kind)
{
    switch (kind) {
#define COMMAND_NAME(KIND, number, level, name, type)                                              \
    case COMMAND_##KIND:                                                                           \
        return #name;
        COMMANDS(COMMAND_NAME)
#undef COMMAND_NAME
    }
    return "unknown";
}

int command_level(struct slice bytes)
{
    switch (bytes.size > 0 ? bytes.data[0] : 0) {
#define COMMAND_LEVEL(KIND, number, level, name, type)                                             \
    case number:                                                                                   \
        return level;
        COMMANDS(COMMAND_LEVEL)
#undef COMMAND_LEVEL
    default:
        return INT_MAX;
    }
}
