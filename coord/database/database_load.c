/* Builds the state machine in memory from the rows of a restored database. */
#include <stdlib.h>

#include "coord/database/database_internal.h"

static struct slice copy_column(sqlite3_stmt *st, int at, struct arena *arena)
{
    return arena_copy(arena, database_column(st, at));
}

struct uuid database_column_uuid(sqlite3_stmt *st, int at)
{
    struct uuid id = UUID_ZERO;
    struct slice bytes = database_column(st, at);
    if (bytes.size == sizeof(id.bytes))
        memcpy(id.bytes, bytes.data, sizeof(id.bytes));
    return id;
}

static int32_t *column_brokers(sqlite3_stmt *st, int at, struct arena *arena, int *count)
{
    const char *text = (const char *)sqlite3_column_text(st, at);
    int32_t *ids = arena_need(arena, (strlen(text) + 1) * sizeof(*ids));
    *count = 0;
    while (*text != '\0') {
        char *end;
        ids[(*count)++] = (int32_t)strtol(text, &end, 10);
        text = *end == ',' ? end + 1 : "";
    }
    return ids;
}

static void column_reports(sqlite3_stmt *st, int at, struct arena *arena, struct image_partition *p)
{
    const char *text = (const char *)sqlite3_column_text(st, at);
    p->reports_count = 0;
    if (*text == '\0')
        return;
    p->reports = arena_need(arena, (size_t)p->replicas_count * sizeof(*p->reports));
    while (p->reports_count < p->replicas_count &&
           log_report_parse(&text, &p->reports[p->reports_count]) == 0) {
        p->reports_count++;
        text += *text == ',';
    }
}

static void load_cluster(struct database *s, struct metadata *m, struct arena *arena)
{
    struct slice cluster_id = SLICE_NULL;
    int64_t index = 0, next_producer_id = 0;
    sqlite3_stmt *st = database_prepare(s->db, "SELECT key, value FROM cluster");
    while (database_step(s->db, st)) {
        struct slice key = copy_column(st, 0, arena);
        if (slice_equals_text(key, "cluster_id"))
            cluster_id = copy_column(st, 1, arena);
        else if (slice_equals_text(key, "image_index"))
            index = sqlite3_column_int64(st, 1);
        else if (slice_equals_text(key, "next_producer_id"))
            next_producer_id = sqlite3_column_int64(st, 1);
        else if (slice_equals_text(key, "applied_index"))
            s->changed_index = sqlite3_column_int64(st, 1);
    }
    sqlite3_finalize(st);
    metadata_load_cluster(m, cluster_id, index, next_producer_id);
}

static void load_endpoints(struct database *s, struct image_broker *b, struct arena *arena)
{
    sqlite3_stmt *st = database_prepare(s->db, "SELECT listener, host, port, security_protocol "
                                               "FROM endpoints WHERE node_id=? ORDER BY position");
    VEC(struct image_endpoint) list = {0};
    sqlite3_bind_int(st, 1, b->node_id);
    while (database_step(s->db, st)) {
        struct image_endpoint e = {.listener = copy_column(st, 0, arena),
                                   .host = copy_column(st, 1, arena),
                                   .port = sqlite3_column_int(st, 2),
                                   .security_protocol = (int16_t)sqlite3_column_int(st, 3)};
        vec_push(&list, e);
    }
    sqlite3_finalize(st);
    b->endpoints = DATABASE_KEEP(list, arena, &b->endpoints_count);
}

static void load_brokers(struct database *s, struct metadata *m, struct arena *arena)
{
    sqlite3_stmt *st = database_prepare(
        s->db, "SELECT node_id, incarnation, epoch, fenced, shutting_down, rack, level, starting, "
               "demotion, demotions, demotion_cause, demoted_partitions, fails_over "
               "FROM brokers ORDER BY node_id");
    while (database_step(s->db, st)) {
        struct image_broker b = {.node_id = sqlite3_column_int(st, 0),
                                 .incarnation = database_column_uuid(st, 1),
                                 .epoch = sqlite3_column_int64(st, 2),
                                 .fenced = sqlite3_column_int(st, 3) != 0,
                                 .shutting_down = sqlite3_column_int(st, 4) != 0,
                                 .rack = copy_column(st, 5, arena),
                                 .level = sqlite3_column_int(st, 6),
                                 .starting = sqlite3_column_int(st, 7) != 0};
        b.demotion = (struct image_demotion){.kind = (int8_t)sqlite3_column_int(st, 8),
                                             .count = sqlite3_column_int(st, 9),
                                             .cause = copy_column(st, 10, arena),
                                             .partitions = copy_column(st, 11, arena),
                                             .fails_over = sqlite3_column_int(st, 12)};
        load_endpoints(s, &b, arena);
        metadata_load_broker(m, &b);
    }
    sqlite3_finalize(st);
}

static struct image_config *load_configs(struct database *s, struct slice owner,
                                         struct arena *arena, int *count)
{
    VEC(struct image_config) list = {0};
    sqlite3_stmt *st = s->statements[DATABASE_GET_CONFIGS];
    database_bind_blob(st, 1, owner);
    while (database_step(s->db, st)) {
        struct image_config config = {copy_column(st, 0, arena), copy_column(st, 1, arena)};
        vec_push(&list, config);
    }
    return DATABASE_KEEP(list, arena, count);
}

static void load_partitions(struct database *s, struct image_topic *t, struct arena *arena)
{
    VEC(struct image_partition) list = {0};
    sqlite3_stmt *st = s->statements[DATABASE_GET_PARTITIONS];
    database_bind_blob(st, 1, MAP_KEY(t->id));
    while (database_step(s->db, st)) {
        vec_push(&list, (struct image_partition){0});
        struct image_partition *p = &list.items[list.count - 1];
        p->leader = sqlite3_column_int(st, 0);
        p->leader_epoch = sqlite3_column_int(st, 1);
        p->partition_epoch = sqlite3_column_int(st, 2);
        p->replicas = column_brokers(st, 3, arena, &p->replicas_count);
        p->isr = column_brokers(st, 4, arena, &p->isr_count);
        p->elr = column_brokers(st, 5, arena, &p->elr_count);
        p->adding = column_brokers(st, 6, arena, &p->adding_count);
        p->removing = column_brokers(st, 7, arena, &p->removing_count);
        p->last_known_leader = sqlite3_column_int(st, 8);
        p->offline = column_brokers(st, 9, arena, &p->offline_count);
        p->awaits_leader = sqlite3_column_int(st, 10) != 0;
        p->unsure = column_brokers(st, 11, arena, &p->unsure_count);
        column_reports(st, 12, arena, p);
        p->successor = p->leader >= 0 ? sqlite3_column_int(st, 13) : -1; /* after a restore */
        p->move_canceled = sqlite3_column_int(st, 14) != 0;
    }
    t->partitions = DATABASE_KEEP(list, arena, &t->partitions_count);
}

static void load_topics(struct database *s, struct metadata *m, struct arena *arena)
{
    int count;
    sqlite3_stmt *st =
        database_prepare(s->db, "SELECT topic_id, name FROM topics ORDER BY topic_id");
    while (database_step(s->db, st)) {
        struct image_topic t = {.id = database_column_uuid(st, 0),
                                .name = copy_column(st, 1, arena)};
        load_partitions(s, &t, arena);
        t.configs = load_configs(s, MAP_KEY(t.id), arena, &t.configs_count);
        database_load_mirrored(s, &t, arena);
        metadata_load_topic(m, &t);
    }
    sqlite3_finalize(st);
    struct image_config *configs = load_configs(s, SLICE(""), arena, &count);
    for (int i = 0; i < count; i++)
        metadata_load_broker_config(m, configs[i].name, configs[i].value);
}

static void load_resources(struct database *s, struct metadata *m, struct arena *arena)
{
    sqlite3_stmt *st =
        database_prepare(s->db, "SELECT kind, resource, name, value "
                                "FROM resource_configs ORDER BY kind, resource, name");
    while (database_step(s->db, st)) {
        struct image_config config = {copy_column(st, 2, arena), copy_column(st, 3, arena)};
        metadata_load_resource(m, (int8_t)sqlite3_column_int(st, 0), copy_column(st, 1, arena),
                               config);
    }
    sqlite3_finalize(st);
}

static void load_slots(struct database *s, struct metadata *m)
{
    sqlite3_stmt *st =
        database_prepare(s->db, "SELECT slot, node_id, epoch FROM slots ORDER BY slot");
    while (database_step(s->db, st)) {
        struct image_slot slot = {sqlite3_column_int(st, 1), sqlite3_column_int(st, 2)};
        metadata_load_slot(m, sqlite3_column_int(st, 0), &slot);
    }
    sqlite3_finalize(st);
}

static void load_txns(struct database *s, struct metadata *m)
{
    sqlite3_stmt *st = database_prepare(s->db, "SELECT transactional_id, value FROM transactions "
                                               "ORDER BY transactional_id");
    while (database_step(s->db, st))
        metadata_load_txn(m, database_column(st, 0), database_column(st, 1));
    sqlite3_finalize(st);
}

static void load_streams(struct database *s, struct metadata *m)
{
    sqlite3_stmt *st =
        database_prepare(s->db, "SELECT node_id, incarnation, sequence, results FROM streams "
                                "ORDER BY node_id");
    while (database_step(s->db, st))
        metadata_load_stream(m, sqlite3_column_int(st, 0), database_column_uuid(st, 1),
                             sqlite3_column_int64(st, 2), database_column(st, 3));
    sqlite3_finalize(st);
}

struct metadata *database_load(struct database *s)
{
    struct metadata *m = metadata_new();
    struct arena texts, *arena = &texts;
    arena_init(arena, 0);
#define TABLE(name, sql, put, load, ...) load
#define LIST(name, ...)                  database_load_rows(s, m, TABLE_##name, arena);
#define LOAD(code)                       code;
#include "coord/image/tables.def"
    metadata_load_done(m);
    arena_deinit(arena);
    return m;
}

int64_t database_find_stream(struct database *s, int32_t node_id, struct uuid incarnation,
                             struct arena *arena, struct slice *results)
{
    int64_t sequence = -1;
    *results = SLICE_NULL;
    sqlite3_stmt *st = database_prepare(s->db, "SELECT sequence, results FROM streams "
                                               "WHERE node_id=? AND incarnation=?");
    sqlite3_bind_int(st, 1, node_id);
    database_bind_blob(st, 2, MAP_KEY(incarnation));
    if (database_step(s->db, st)) {
        sequence = sqlite3_column_int64(st, 0);
        *results = copy_column(st, 1, arena);
    }
    sqlite3_finalize(st);
    return sequence;
}
