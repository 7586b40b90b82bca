/* One number for the whole state. The order of all parts is fixed. */
#include "coord/metadata/metadata.h"

#include "coord/image/image_resources.h"
#include "coord/image/image_tier.h"
#include "coord/metadata/metadata_internal.h"
#include "proto/wire.h"

constexpr int PLACE_OF_LISTS = 6;
constexpr int PREFETCH_PLACES = 64;

static void digest_configs(struct wire_writer *w, const struct image_config *configs, int count)
{
    wire_put_count(w, true, true, count);
    FOR_EACH (config, configs, count) {
        wire_put_bytes(w, true, true, config->name);
        wire_put_bytes(w, true, true, config->value);
    }
}

static void digest_ids(struct wire_writer *w, const int32_t *ids, int count)
{
    wire_put_count(w, true, true, count);
    FOR_EACH (id, ids, count)
        wire_put_i32(w, *id);
}

static void digest_reports(struct wire_writer *w, const struct image_partition *p)
{
    struct buffer text = {0};
    for (int i = 0; i < p->reports_count; i++)
        log_report_print(&p->reports[i], &text);
    wire_put_bytes(w, true, true, buffer_slice(&text));
    buffer_deinit(&text);
}

static void digest_tier(struct wire_writer *w, const struct image_tier *head)
{
    if (head == nullptr)
        return;
    wire_put_i64(w, head->version);
    wire_put_i64(w, head->life);
    wire_put_i64(w, head->start_offset);
    wire_put_i64(w, head->end_offset);
    wire_put_i32(w, head->last_epoch);
    wire_put_i64(w, head->bytes);
    wire_put_i64(w, head->objects);
    wire_put_bytes(w, true, true, head->index);
}

static void digest_broker(struct wire_writer *w, const struct image_broker *b)
{
    wire_put_i32(w, b->node_id);
    wire_put_uuid(w, b->incarnation);
    wire_put_i64(w, b->epoch);
    wire_put_bool(w, b->fenced);
    wire_put_bool(w, b->starting);
    wire_put_bool(w, b->shutting_down);
    wire_put_i32(w, b->level);
    wire_put_bytes(w, true, true, b->rack);
    wire_put_i8(w, b->demotion.kind);
    wire_put_i32(w, b->demotion.count);
    wire_put_bytes(w, true, true, b->demotion.cause);
    wire_put_bytes(w, true, true, b->demotion.partitions);
    wire_put_bool(w, b->demotion.fails_over);
    wire_put_count(w, true, true, b->endpoints_count);
    FOR_EACH (endpoint, b->endpoints, b->endpoints_count) {
        wire_put_bytes(w, true, true, endpoint->listener);
        wire_put_bytes(w, true, true, endpoint->host);
        wire_put_i32(w, endpoint->port);
        wire_put_i16(w, endpoint->security_protocol);
    }
}

static void digest_topic(struct wire_writer *w, const struct image_topic *topic)
{
    wire_put_bytes(w, true, true, topic->name);
    wire_put_uuid(w, topic->id);
    wire_put_count(w, true, true, topic->partitions_count);
    FOR_EACH (p, topic->partitions, topic->partitions_count) {
        wire_put_i32(w, p->leader);
        wire_put_i32(w, p->leader_epoch);
        wire_put_i32(w, p->partition_epoch);
        digest_ids(w, p->replicas, p->replicas_count);
        digest_ids(w, p->isr, p->isr_count);
        digest_ids(w, p->elr, p->elr_count);
        wire_put_i32(w, p->successor);
        wire_put_i32(w, p->last_known_leader);
        digest_ids(w, p->offline, p->offline_count);
        wire_put_bool(w, p->awaits_leader);
        digest_ids(w, p->unsure, p->unsure_count);
        digest_reports(w, p);
        digest_tier(w, p->tier);
        digest_ids(w, p->adding, p->adding_count);
        digest_ids(w, p->removing, p->removing_count);
        if (p->move_canceled) /* the digest of a lower level stays as it was */
            wire_put_bool(w, true);
    }
    digest_configs(w, topic->configs, topic->configs_count);
    topic_mirror_digest(topic, w);
}

static void digest_field(struct wire_writer *w, const void *row, const struct row_field *f)
{
    if (f->type >= FIELD_TEXT)
        wire_put_bytes(w, true, true, ROW_VALUE(struct slice, row, f));
    else if (f->type == FIELD_UUID)
        wire_put_uuid(w, ROW_VALUE(struct uuid, row, f));
    else if (f->type == FIELD_I64)
        wire_put_i64(w, ROW_VALUE(int64_t, row, f));
    else if (f->type == FIELD_I32)
        wire_put_i32(w, ROW_VALUE(int32_t, row, f));
    else
        wire_put_i8(w, ROW_VALUE(int8_t, row, f));
}

/* Users and ACLs keep the form that they have in the digest of released versions. */
static void digest_list(struct wire_writer *w, const struct image *img, enum table_id table)
{
    static const int ACL_ORDER[] = {0, 1, 5, 6, 2, 3, 4};
    const struct row_kind *kind = ROW_KINDS[table];
    if (kind->large) {
        for (const void *row = nullptr;
             (row = image_seek_row(img, table, row, ROW_AFTER)) != nullptr;)
            FOR_EACH (f, kind->fields, kind->fields_count)
                digest_field(w, row, f);
        return;
    }
    int count;
    const char *row = image_rows(img, table, &count);
    if (table == TABLE_users) {
        wire_put_bytes(w, true, true, image_scram_secret(img));
        row = (const char *)image_users(img, &count);
    }
    for (int i = 0; i < count; i++, row += kind->size)
        for (int k = 0; k < kind->fields_count; k++)
            digest_field(w, row, &kind->fields[table == TABLE_acls ? ACL_ORDER[k] : k]);
}

static void digest_slots(struct wire_writer *w, const struct image *img)
{
    FOR_EACH (slot, img->slots, COORDINATOR_SLOTS) {
        wire_put_i32(w, slot->node_id);
        wire_put_i32(w, slot->epoch);
    }
}

static void digest_resources(struct wire_writer *w, const struct image_resources *rs)
{
    for (int i = 0; rs != nullptr && i < rs->count; i++) {
        wire_put_i8(w, rs->items[i].kind);
        wire_put_bytes(w, true, true, rs->items[i].name);
        digest_configs(w, rs->items[i].configs, rs->items[i].configs_count);
    }
}

static void digest_streams(struct wire_writer *w, const struct metadata *m)
{
    FOR_EACH (stream, m->streams.items, m->streams.count) {
        wire_put_i32(w, stream->node_id);
        wire_put_uuid(w, stream->incarnation);
        wire_put_i64(w, stream->used_index);
        wire_put_i64(w, stream->sequence);
        wire_put_bytes(w, true, true, stream->results);
    }
}

static void digest_place(struct wire_writer *w, const struct metadata *m, int place)
{
    const struct image *img = m->img;
#define TABLE(name, sql, put, load, digest, ...) digest

#define LIST(name, ...) DIGEST(PLACE_OF_LISTS, digest_list(w, img, TABLE_##name))
#define DIGEST(at, code)                                                                           \
    if (place == (at))                                                                             \
        code;
#include "coord/image/tables.def"
}

uint64_t metadata_digest(const struct metadata *m)
{
    struct buffer bytes = {0};
    struct wire_writer w;
    wire_writer_init(&w, &bytes);
    for (int place = 0; place < PREFETCH_PLACES; place++)
        digest_place(&w, m, place);
    wire_writer_deinit(&w);
    uint64_t hash = 0xcbf29ce484222325u;
    for (size_t i = 0; i < bytes.size; i++)
        hash = (hash ^ bytes.data[i]) * 0x100000001b3u;
    buffer_deinit(&bytes);
    return hash;
}
