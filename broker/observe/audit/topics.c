/* Changes of topics and their partitions. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/config_change.h"
#include "broker/observe/audit/entry.h"

AUDIT(create_topics)
{
    for (int i = 0; i < out->topics_count && !in->validate_only; i++) {
        const struct create_topics_topic_result *o = &out->topics[i];
        const struct create_topics_topic *t = &in->topics[i];
        if (o->num_partitions > 0)
            audit_add(&a->change, "partitions=%d replicas=%d", o->num_partitions,
                      o->replication_factor);
        if (o->error_code == ERR_NONE) {
            FOR_EACH (c, t->configs, t->configs_count)
                audit_add(&a->change, SLICE_FMT "=" SLICE_FMT, SLICE_ARG(c->name),
                          SLICE_ARG(config_value_trim(c->value)));
        }
        audit_entry(a, o->error_code, "topic", o->name, "it was created");
    }
}

AUDIT(delete_topics)
{
    FOR_EACH (o, out->responses, out->responses_count) {
        char id[UUID_TEXT_SIZE];
        uuid_to_text(o->topic_id, id);
        audit_entry(a, o->error_code, "topic", o->name.size > 0 ? o->name : slice_from_text(id),
                    "it was deleted");
    }
}

static void id_add(struct audit *a, const char *key, struct uuid id)
{
    char text[UUID_TEXT_SIZE];
    uuid_to_text(id, text);
    if (!uuid_is_zero(id))
        audit_add(&a->change, "%s=%s", key, text);
}

AUDIT(alter_deleted_topic)
{
    if (in->validate_only)
        return;
    audit_add(&a->change, "action=%s", in->purges ? "purge" : "undelete");
    id_add(a, "id", out->topic_id);
    id_add(a, "replaces", out->replaced_id);
    if (in->new_name.size > 0)
        audit_add(&a->change, "as=" SLICE_FMT, SLICE_ARG(in->new_name));
    if (in->adds_readers)
        audit_add(&a->change, "accept=readers");
    audit_entry(a, out->error_code, "topic", in->topic,
                in->purges ? "a deleted topic of this name was purged" : "it was undeleted");
}

AUDIT(create_partitions)
{
    for (int i = 0; i < out->results_count && !in->validate_only; i++) {
        audit_add(&a->change, "partitions=%d", in->topics[i].count);
        audit_entry(a, out->results[i].error_code, "topic", in->topics[i].name,
                    "partitions were added");
    }
}

AUDIT(delete_records)
{
    FOR_EACH (t, out->topics, out->topics_count) {
        FOR_EACH (p, t->partitions, t->partitions_count) {
            audit_part(a, p->error_code, "%d=%lld", p->partition_index,
                       (long long)p->low_watermark);
        }
        if (t->partitions_count > 0)
            audit_entry(a, ERR_NONE, "topic", t->name, "the records below an offset were deleted");
    }
}

AUDIT(elect_leaders)
{
    const char *details = in->election_type == 0 ? "the preferred leaders were elected"
                                                 : "an unclean election was held";
    if (out->error_code != ERR_NONE && out->replica_election_results_count == 0)
        audit_entry(a, out->error_code, "cluster", SLICE(""), details);
    FOR_EACH (t, out->replica_election_results, out->replica_election_results_count) {
        FOR_EACH (p, t->partition_result, t->partition_result_count) {
            if (p->error_code == ERR_ELECTION_NOT_NEEDED)
                continue;
            audit_part(a, p->error_code, "%d=%s", p->partition_id,
                       in->election_type == 0 ? "preferred" : "unclean");
        }
        if (a->change.size > 0)
            audit_entry(a, out->error_code, "topic", t->topic, details);
    }
}

static void target_add(struct audit *a, int16_t err,
                       const struct alter_partition_reassignments_partition *p)
{
    struct buffer ids = {0};
    FOR_EACH (id, p->replicas, MIN(p->replicas_count, IMAGE_REPLICAS_MAX))
        buffer_printf(&ids, "%s%d", ids.size > 0 ? "," : "", *id);
    struct slice target = p->replicas_count < 0 ? SLICE("cancel") : buffer_slice(&ids);
    audit_part(a, err, "%d=" SLICE_FMT, p->partition_index, SLICE_ARG(target));
    buffer_deinit(&ids);
}

AUDIT(alter_partition_reassignments)
{
    for (int i = 0; i < in->topics_count; i++) {
        const struct alter_partition_reassignments_topic *t = &in->topics[i];
        for (int k = 0; k < t->partitions_count; k++)
            target_add(a,
                       i < out->responses_count ? out->responses[i].partitions[k].error_code
                                                : out->error_code,
                       &t->partitions[k]);
        if (t->partitions_count > 0)
            audit_entry(a, out->error_code, "topic", t->name, "partitions were reassigned");
    }
}

/* The answer has the topics of all folders in one list. */
AUDIT(alter_replica_log_dirs)
{
    int at = 0;
    FOR_EACH (dir, in->dirs, in->dirs_count) {
        for (int i = 0; i < dir->topics_count && at < out->results_count; i++) {
            const struct alter_replica_log_dirs_topic_result *t = &out->results[at++];
            FOR_EACH (p, t->partitions, t->partitions_count) {
                audit_part(a, p->error_code, "%d=" SLICE_FMT, p->partition_index,
                           SLICE_ARG(dir->path));
            }
            if (t->partitions_count > 0)
                audit_entry(a, ERR_NONE, "topic", t->topic_name, "a log folder was chosen");
        }
    }
}

/* Coordinators end every transaction with this request. A tool has another client id, or lacks the
 * right that brokers have. */
static bool is_from_coordinator(struct request *req)
{
    thread_assert(&NET);
    return slice_equals_text(req->header.client_id, "millrace-transactions") &&
           access_shows(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_CLUSTER_ACTION);
}

AUDIT(write_txn_markers)
{
    for (int i = 0; i < out->markers_count && !is_from_coordinator(a->req); i++) {
        const char *end = in->markers[i].transaction_result ? "commit" : "abort";
        FOR_EACH (t, out->markers[i].topics, out->markers[i].topics_count) {
            if (t->partitions_count == 0)
                continue;
            audit_add(&a->change, "producer=%lld", (long long)out->markers[i].producer_id);
            FOR_EACH (p, t->partitions, t->partitions_count) {
                audit_part(a, p->error_code, "%d=%s", p->partition_index, end);
            }
            audit_entry(a, ERR_NONE, "topic", t->name, "a transaction was ended");
        }
    }
}
