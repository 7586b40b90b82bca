/* Writes the changes of a log entry to their tables. */
#include "coord/database/database_internal.h"
#include "coord/image/image_resources.h"
#include "coord/metadata/txn.h"

static void put_cluster(struct database *s, const char *key, struct database_value value)
{
    DATABASE_PUT(s, cluster, DB_TEXT(slice_from_text(key)), value);
}

static void put_broker(struct database *s, const struct image *img, int32_t node_id)
{
    const struct image_broker *b = image_find_broker(img, node_id);
    DATABASE_DELETE(s, endpoints, DB_INT(node_id));
    if (b == nullptr) {
        DATABASE_DELETE(s, brokers, DB_INT(node_id));
        return;
    }
    DATABASE_PUT(s, brokers, DB_INT(node_id), DB_UUID(b->incarnation), DB_INT(b->epoch),
                 DB_INT(b->fenced), DB_INT(b->shutting_down), DB_TEXT(b->rack), DB_INT(b->level),
                 DB_INT(b->starting), DB_INT(b->demotion.kind), DB_INT(b->demotion.count),
                 DB_TEXT(b->demotion.cause), DB_BLOB(b->demotion.partitions),
                 DB_INT(b->demotion.fails_over));
    FOR_EACH (e, b->endpoints, b->endpoints_count)
        DATABASE_PUT(s, endpoints, DB_INT(node_id), DB_INT(e - b->endpoints), DB_TEXT(e->listener),
                     DB_TEXT(e->host), DB_INT(e->port), DB_INT(e->security_protocol));
}

static void put_configs(struct database *s, struct slice owner, const struct image_config *configs,
                        int count)
{
    DATABASE_DELETE(s, configs, DB_BLOB(owner));
    for (int i = 0; i < count; i++)
        DATABASE_PUT(s, configs, DB_BLOB(owner), DB_TEXT(configs[i].name),
                     DB_TEXT(configs[i].value));
}

/* Takes the text. */
static void bind_built(sqlite3_stmt *st, int at, struct buffer *text)
{
    struct slice bytes = buffer_slice(text);
    sqlite3_bind_text(st, at, (const char *)bytes.data, (int)bytes.size, SQLITE_TRANSIENT);
    buffer_deinit(text);
}

static void bind_brokers(sqlite3_stmt *st, int at, const int32_t *ids, int count)
{
    struct buffer text = {0};
    for (int i = 0; i < count; i++)
        buffer_printf(&text, "%s%d", i > 0 ? "," : "", ids[i]);
    bind_built(st, at, &text);
}

static void bind_reports(sqlite3_stmt *st, int at, const struct image_partition *p)
{
    struct buffer text = {0};
    for (int i = 0; i < p->reports_count; i++) {
        buffer_printf(&text, "%s", i > 0 ? "," : "");
        log_report_print(&p->reports[i], &text);
    }
    bind_built(st, at, &text);
}

static void put_partition(struct database *s, const struct image_topic *t, int32_t index)
{
    const struct image_partition *p = image_find_partition(t, index);
    CHECK(p != nullptr);
    sqlite3_stmt *st = s->tables[TABLE_partitions].put;
    database_bind_blob(st, 1, MAP_KEY(t->id));
    sqlite3_bind_int(st, 2, index);
    sqlite3_bind_int(st, 3, p->leader);
    sqlite3_bind_int(st, 4, p->leader_epoch);
    sqlite3_bind_int(st, 5, p->partition_epoch);
    bind_brokers(st, 6, p->replicas, p->replicas_count);
    bind_brokers(st, 7, p->isr, p->isr_count);
    bind_brokers(st, 8, p->elr, p->elr_count);
    bind_brokers(st, 9, p->adding, p->adding_count);
    bind_brokers(st, 10, p->removing, p->removing_count);
    sqlite3_bind_int(st, 11, p->last_known_leader);
    bind_brokers(st, 12, p->offline, p->offline_count);
    sqlite3_bind_int(st, 13, p->awaits_leader);
    bind_brokers(st, 14, p->unsure, p->unsure_count);
    bind_reports(st, 15, p);
    sqlite3_bind_int(st, 16, p->successor);
    sqlite3_bind_int(st, 17, p->move_canceled);
    CHECK(!database_step(s->db, st));
    database_put_mirrored_partition(s, t, index);
}

static void put_partition_row(struct database *s, const struct change *c, const struct image *img)
{
    const struct image_topic *t = image_find_topic_by_id(img, c->topic_id);
    if (t != nullptr && c->partition < t->partitions_count)
        put_partition(s, t, c->partition);
    /* else: the topic was deleted later in the same entry, and that change removes the rows */
}

static void put_topic(struct database *s, const struct image *img, struct uuid id)
{
    const struct image_topic *t = image_find_topic_by_id(img, id);
    DATABASE_DELETE(s, partitions, DB_UUID(id));
    database_put_mirrored(s, id, t);
    put_configs(s, MAP_KEY(id), t ? t->configs : nullptr, t ? t->configs_count : 0);
    if (t == nullptr) {
        DATABASE_DELETE(s, topics, DB_UUID(id));
        DATABASE_DELETE(s, tiers, DB_UUID(id));
        return;
    }
    DATABASE_PUT(s, topics, DB_UUID(id), DB_TEXT(t->name));
    for (int32_t i = 0; i < t->partitions_count; i++)
        put_partition(s, t, i);
}

static void put_removal(struct database *s, const struct change *c)
{
    /* For a NULL key, SQLite chooses the next number. */
    DATABASE_PUT(s, removals, DB_TEXT(SLICE_NULL), DB_UUID(c->topic_id), DB_INT(c->partition),
                 DB_INT(c->node_id));
    DATABASE_RUN(s, TRIM_REMOVALS, DB_INT(DATABASE_REMOVALS_MAX));
}

static void put_resource(struct database *s, const struct image *img, const struct change *c)
{
    const struct image_resource *r = image_find_resource(img, (int8_t)c->number, c->key);
    DATABASE_DELETE(s, resource_configs, DB_INT(c->number), DB_TEXT(c->key));
    for (int i = 0; r != nullptr && i < r->configs_count; i++)
        DATABASE_PUT(s, resource_configs, DB_INT(c->number), DB_TEXT(c->key),
                     DB_TEXT(r->configs[i].name), DB_TEXT(r->configs[i].value));
}

static void put_group(struct database *s, const struct change *c)
{
    if (slice_is_null(c->value))
        DATABASE_DELETE(s, groups, DB_TEXT(c->key));
    else
        DATABASE_PUT(s, groups, DB_TEXT(c->key), DB_BLOB(c->value));
    if (c->kind != CHANGE_GROUP_HEAD)
        DATABASE_DELETE(s, group_parts, DB_TEXT(c->key));
}

static void put_group_part(struct database *s, const struct change *c)
{
    if (slice_is_null(c->part->value))
        DATABASE_DELETE(s, group_parts, DB_TEXT(c->key), DB_BLOB(c->part->key));
    else
        DATABASE_PUT(s, group_parts, DB_TEXT(c->key), DB_BLOB(c->part->key),
                     DB_BLOB(c->part->value));
}

static void delete_offsets(struct database *s, const struct change *c)
{
    if (slice_is_null(c->topic)) {
        DATABASE_DELETE(s, group_offsets, DB_TEXT(c->key));
        if (c->number != 0)
            DATABASE_RUN(s, DELETE_PENDING_OFFSETS, DB_TEXT(c->key));
        return;
    }
    DATABASE_DELETE(s, group_offsets, OFFSET_KEY(c));
    if (c->number != 0)
        DATABASE_RUN(s, DELETE_PENDING_OFFSET, OFFSET_KEY(c));
}

static void put_txn(struct database *s, const struct change *c)
{
    struct txn *t;
    if (slice_is_null(c->value)) {
        DATABASE_DELETE(s, transactions, DB_TEXT(c->key));
        return;
    }
    CHECK(txn_decode(c->key, c->value, &t) == 0);
    DATABASE_PUT(s, transactions, DB_TEXT(c->key), DB_INT(t->state), DB_INT(t->producer_id),
                 DB_INT(t->epoch), DB_INT(t->start_ms), DB_INT(t->updated_ms), DB_BLOB(c->value));
    txn_free(t);
}

static void put_txn_offset(struct database *s, const struct change *c)
{
    DATABASE_RUN(s, PUT_TXN_OFFSET, DB_INT(c->number), OFFSET_ROW(c), DB_INT(c->in_order));
}

static void end_txn_offsets(struct database *s, const struct change *c)
{
    if (c->offset == TXN_OFFSETS_END_NEWEST)
        DATABASE_RUN(s, OUTDATE_OLDER_OFFSETS, DB_INT(c->number));
    if (c->offset != TXN_OFFSETS_END_ABORT)
        DATABASE_RUN(s, COMMIT_TXN_OFFSETS, DB_INT(c->number));
    DATABASE_DELETE(s, txn_offsets, DB_INT(c->number));
}

static void end_kept_offsets(struct database *s, const struct change *c)
{
    if (c->offset != TXN_OFFSETS_END_ABORT)
        DATABASE_RUN(s, COMMIT_KEPT_OFFSETS, DB_INT(c->number));
    DATABASE_RUN(s, DELETE_KEPT_OFFSETS, DB_INT(c->number));
}

static void release_kept_offsets(struct database *s, const struct change *c)
{
    char text[UUID_TEXT_SIZE];
    uuid_to_text(c->topic_id, text);
    struct database_value id = DB_TEXT(slice_from_text(text));
    if (!slice_is_null(c->topic)) {
        DATABASE_RUN(s, RETURN_OFFSETS, id, DB_TEXT(c->topic));
        DATABASE_RUN(s, RETURN_PENDING_OFFSETS, id, DB_TEXT(c->topic));
    }
    DATABASE_DELETE(s, deleted_offsets, id);
}

static void put_slot(struct database *s, const struct image *img, int64_t slot)
{
    CHECK(slot >= 0 && slot < COORDINATOR_SLOTS);
    DATABASE_PUT(s, slots, DB_INT(slot), DB_INT(img->slots[slot].node_id),
                 DB_INT(img->slots[slot].epoch));
}

static void put_stream(struct database *s, const struct change *c)
{
    if (slice_is_null(c->value))
        DATABASE_DELETE(s, streams, DB_INT(c->node_id), DB_UUID(c->incarnation));
    else
        DATABASE_PUT(s, streams, DB_INT(c->node_id), DB_UUID(c->incarnation), DB_INT(c->number),
                     DB_BLOB(c->value));
}

/* Returns the first change that was not written. */
static const struct change *put(struct database *s, const struct change *c,
                                const struct change *end, const struct image *img)
{
    const struct change *next = c + 1;
    switch (c->kind) {
#define TABLE(name, sql, put, ...) put
#define PUT(kind, code)                                                                            \
    case CHANGE_##kind:                                                                            \
        code;                                                                                      \
        break;
#include "coord/image/tables.def"
    case CHANGE_ROW:
        database_put_row(s, img, (enum table_id)c->number, c->row);
    }
    return next;
}

static bool is_of_deleted_topic(const struct change *c)
{
    return c->kind == CHANGE_OFFSET_GONE && slice_is_null(c->key);
}

static void keep_offsets(struct database *s, const struct change *c, const struct change *end)
{
    struct buffer ids = {0};
    struct map named = {0}; /* a later topic of the same name has no offsets yet */
    for (char id[UUID_TEXT_SIZE]; c < end; c++) {
        if (!is_of_deleted_topic(c) || map_put(&named, c->topic, s) != nullptr ||
            uuid_is_zero(c->topic_id))
            continue;
        uuid_to_text(c->topic_id, id);
        buffer_printf(&ids, "%c\"" SLICE_FMT "\":\"%s\"", ids.size == 0 ? '{' : ',',
                      SLICE_ARG(c->topic), id);
    }
    if (ids.size > 0) {
        buffer_printf(&ids, "}");
        DATABASE_RUN(s, KEEP_OFFSETS, DB_TEXT(buffer_slice(&ids)));
    }
    map_deinit(&named);
    buffer_deinit(&ids);
}

/* Deleting a topic's offsets reads all offsets. So topics that are deleted one after the other
 * share one statement, which takes their names as JSON; topic names need no escapes. Returns the
 * first change that was not written. */
static const struct change *put_deleted_topics(struct database *s, const struct change *c,
                                               const struct change *end, const struct image *img)
{
    const struct change *first = c;
    bool pending_too = c->number != 0;
    struct buffer names = {0};
    for (; c < end; c++) {
        if (is_of_deleted_topic(c))
            buffer_printf(&names, "%c\"" SLICE_FMT "\"", names.size == 0 ? '[' : ',',
                          SLICE_ARG(c->topic));
        else if (c->kind == CHANGE_TOPIC || c->kind == CHANGE_REMOVAL || c->kind == CHANGE_ROW)
            put(s, c, end, img);
        else
            break;
    }
    buffer_printf(&names, "]");
    keep_offsets(s, first, c);
    DATABASE_RUN(s, DELETE_TOPIC_OFFSETS, DB_TEXT(buffer_slice(&names)));
    if (pending_too)
        DATABASE_RUN(s, DELETE_TOPIC_PENDING_OFFSETS, DB_TEXT(buffer_slice(&names)));
    buffer_deinit(&names);
    return c;
}

void database_put_changes(struct database *s, int64_t index, const struct changes *changes,
                          const struct image *img)
{
    const struct change *c = changes->list.items, *end = c + changes->list.count;
    while (c < end)
        c = is_of_deleted_topic(c) ? put_deleted_topics(s, c, end, img) : put(s, c, end, img);
    put_cluster(s, "applied_index", DB_INT(index));
    put_cluster(s, "image_index", DB_INT(img->index));
}
