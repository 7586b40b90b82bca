/* Reads and changes a snapshot with SQL. */
#include "coord/database/point_file.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "coord/database/database_internal.h"
#include "coord/image/image_resources.h"
#include "coord/image/image_tier.h"
#include "coord/image/topic_config.h"
#include "coord/metadata/txn.h"
#include "proto/restore_marks.h"

constexpr int EPOCH_LAST = INT16_MAX - 1; /* that a producer can have */

static const char LOGS[] =
    "SELECT topics.name, topic_id, partition, leader_epoch, start_offset, end_offset, entries,"
    " (SELECT value FROM configs c WHERE c.topic_id=topics.topic_id"
    "  AND c.name='remote.storage.enable'), replicas, lowest,"
    " (SELECT value LIKE '%compact%' FROM configs c WHERE c.topic_id IN (topics.topic_id, x'')"
    "  AND c.name IN ('cleanup.policy', 'log.cleanup.policy') ORDER BY c.name),"
    " log_start, log_end, end_before, pieces,"
    " (SELECT count(*)=2 FROM configs c WHERE c.topic_id=topics.topic_id AND (c.name, value) IN"
    "  (VALUES('max.message.bytes', '0'), ('" UNFINISHED_SETTING "', '" UNFINISHED_VALUE "'))),"
    " removing"
    " FROM partitions JOIN topics USING(topic_id) LEFT JOIN tiers USING(topic_id, partition)"
    " LEFT JOIN point_logs USING(topic_id, partition)"
    " LEFT JOIN (SELECT topic AS name, partition, min(committed_offset) AS lowest"
    "  FROM group_offsets GROUP BY 1, 2) USING(name, partition)"
    " ORDER BY topics.name, partition";
#define POINT_LOGS                                                                                 \
    " TABLE point_logs(topic_id BLOB, partition INTEGER, log_start INTEGER, log_end INTEGER,"      \
    " end_before INTEGER, pieces BLOB, PRIMARY KEY(topic_id, partition))"
static const char OF_TOPIC[] =
    "SELECT 0, c.name, value, 0, 0 FROM configs c JOIN topics t USING(topic_id)"
    " WHERE t.name=?1 UNION ALL"
    " SELECT 1, group_id, metadata, partition, committed_offset FROM group_offsets"
    " WHERE topic=?1 UNION ALL"
    " SELECT 2, group_id, '', partition, start_offset FROM share_partitions"
    " JOIN topics USING(topic_id) WHERE name=?1 ORDER BY 1, 2, 4";
/* A head holds a tiered log's start. One that begins a new life has no use for earlier objects. */
static const char ADD_HEADS[] =
    "INSERT OR IGNORE INTO tiers(topic_id, partition, version, life, start_offset, end_offset,"
    " last_epoch, bytes, objects, entries) SELECT topic_id, partition, 1, 0, 0, 0, -1, 0, 0, x''"
    " FROM ends WHERE tiered AND log_start>0";
static const char DROP_HEADS[] =
    "UPDATE tiers SET version=version+1, life=version+1, end_offset=start_offset"
    " WHERE (topic_id, partition) IN (SELECT topic_id, partition FROM ends WHERE drops_head)";
static const char KEEP_RECORDS[] =
    "REPLACE INTO configs SELECT topic_id, 'retention.ms', '-1' FROM ends WHERE keeps_records";

/* For FROM_STORE() in tables.def. The table `ends` has a row for each partition. ?1 is the node. */
#define ENDS(column, table, topic)                                                                 \
    "(SELECT " column " FROM ends e WHERE " topic " AND e.partition=" table ".partition)"
#define LOG_START(table) "coalesce(" ENDS("log_start", table, "e.topic_id=" table ".topic_id") ",0)"
#define LOG_END(table)   "coalesce(" ENDS("log_end", table, "e.topic_id=" table ".topic_id") ",0)"

#define RESTORED_ON(table) "coalesce(" ENDS("node", table, "e.topic_id=" table ".topic_id") ",?1)"
#define END_BY_NAME(table) ENDS("log_end", table, "e.name=topic")
#define LOWER_TO_LOG_END(table)                                                                    \
    "UPDATE " table " SET leader_epoch=-1, committed_offset=" END_BY_NAME(                         \
        table) " WHERE committed_offset>" END_BY_NAME(table)

static int end(sqlite3 *db, bool ok, char reason[POINT_REASON_SIZE])
{
    if (!ok)
        snprintf(reason, POINT_REASON_SIZE, "the metadata's copy: %s", sqlite3_errmsg(db));
    sqlite3_close(db);
    return ok ? 0 : -EIO;
}

/* --- Reading --- */

static bool read_head(sqlite3 *db, struct point_file *out)
{
    sqlite3_stmt *row = nullptr;
    bool ok = sqlite3_prepare_v2(db,
                                 "SELECT (SELECT value FROM cluster WHERE key='applied_index'),"
                                 " (SELECT value FROM cluster WHERE key='cluster_id'),"
                                 " (SELECT value FROM resource_configs"
                                 "  WHERE kind=?1 AND name='" TIER_GENERATION "'), node_id,"
                                 " (SELECT value FROM resource_configs"
                                 "  WHERE kind=?1 AND name='" TIER_STORES "'),"
                                 " (SELECT value FROM resource_configs"
                                 "  WHERE kind=?1 AND name='" RESTORED_FROM_MS "')"
                                 " FROM brokers",
                                 -1, &row, nullptr) == SQLITE_OK &&
              sqlite3_bind_int(row, 1, RESOURCE_TIER) == SQLITE_OK;
    while (ok && sqlite3_step(row) == SQLITE_ROW) {
        struct slice id = database_column(row, 1), stores = database_column(row, 4), first;
        if (slice_next(&stores, ',', &first))
            snprintf(out->store_id, sizeof(out->store_id), SLICE_FMT, SLICE_ARG(first));
        out->applied_index = sqlite3_column_int64(row, 0);
        snprintf(out->cluster_id, sizeof(out->cluster_id), SLICE_FMT, SLICE_ARG(id));
        out->generation = sqlite3_column_int64(row, 2);
        out->restored_from_ms = sqlite3_column_int64(row, 5);
        vec_push(&out->brokers, sqlite3_column_int(row, 3));
    }
    return sqlite3_finalize(row) == SQLITE_OK && ok;
}

static int32_t items_count(struct slice list)
{
    int32_t count = 0;
    for (struct slice item; slice_next(&list, ',', &item);)
        count += item.size > 0;
    return count;
}

static bool read_logs(sqlite3 *db, bool with_heads, struct point_file *out)
{
    sqlite3_stmt *row = nullptr;
    bool ok = (!database_lacks_table(db, "point_logs") ||
               sqlite3_exec(db, "PRAGMA temp_store=MEMORY; CREATE TEMP" POINT_LOGS, nullptr,
                            nullptr, nullptr) == SQLITE_OK) &&
              sqlite3_prepare_v2(db, LOGS, -1, &row, nullptr) == SQLITE_OK;
    while (ok && sqlite3_step(row) == SQLITE_ROW) {
        struct slice name = database_column(row, 0), id = database_column(row, 1);
        ok = id.size == sizeof(struct uuid) && name.size > 0 && !memchr(name.data, '/', name.size);
        if (!ok)
            break;
        struct point_log log = {.topic = slice_to_text(name),
                                .partition = sqlite3_column_int(row, 2),
                                .leader_epoch = sqlite3_column_int(row, 3),
                                .start_offset = sqlite3_column_int64(row, 4),
                                .end_offset = sqlite3_column_int64(row, 5),
                                .tiered = topic_config_is_true(database_column(row, 7))};
        memcpy(&log.topic_id, id.data, id.size);
        log.replicas = slice_to_text(database_column(row, 8));
        log.replication_factor =
            items_count(database_column(row, 8)) - items_count(database_column(row, 16));
        log.lowest_commit =
            sqlite3_column_type(row, 9) != SQLITE_NULL ? sqlite3_column_int64(row, 9) : INT64_MAX;
        log.compacted = sqlite3_column_int(row, 10) != 0;
        log.saved.start_offset = sqlite3_column_int64(row, 11);
        log.saved.end_offset = sqlite3_column_int64(row, 12);
        log.saved.end_before = sqlite3_column_int64(row, 13);
        log.is_unfinished = sqlite3_column_int(row, 15) != 0;
        if (sqlite3_column_bytes(row, 14) > 0)
            buffer_append_slice(&log.saved.pieces, database_column(row, 14));
        if (with_heads && sqlite3_column_bytes(row, 6) > 0)
            buffer_append_slice(&log.head, database_column(row, 6));
        vec_push(&out->logs, log);
    }
    return sqlite3_finalize(row) == SQLITE_OK && ok;
}

static bool read_gone(sqlite3 *db, const char *table, const char *sql, struct point_file *out)
{
    sqlite3_stmt *row = nullptr;
    if (database_lacks_table(db, table))
        return true;
    bool ok = sqlite3_prepare_v2(db, sql, -1, &row, nullptr) == SQLITE_OK;
    while (ok && sqlite3_step(row) == SQLITE_ROW) {
        struct slice id = database_column(row, 0), name = database_column(row, 1);
        if (id.size != sizeof(struct uuid))
            continue;
        struct point_gone gone = {.name = name.size > 0 ? slice_to_text(name) : nullptr};
        memcpy(&gone.topic_id, id.data, id.size);
        vec_push(&out->gone, gone);
    }
    return sqlite3_finalize(row) == SQLITE_OK && ok;
}

int point_file_read(const char *path, bool with_heads, struct point_file *out)
{
    sqlite3 *db = nullptr;
    *out = (struct point_file){0};
    bool ok = sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK &&
              read_head(db, out) && read_logs(db, with_heads, out) &&
              read_gone(db, "deleted_topics", "SELECT topic_id, name FROM deleted_topics", out) &&
              read_gone(db, "removals", "SELECT topic_id, '' FROM removals WHERE node_id<0", out);
    return end(db, ok, out->reason);
}

int point_file_listeners(const char *path, int brokers_max, struct point_listeners *out)
{
    sqlite3 *db = nullptr;
    sqlite3_stmt *row = nullptr;
    bool ok = sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK &&
              sqlite3_prepare_v2(db,
                                 "SELECT host, port, security_protocol FROM endpoints WHERE node_id"
                                 " IN (SELECT node_id FROM brokers ORDER BY fenced LIMIT ?)"
                                 " ORDER BY position, node_id",
                                 -1, &row, nullptr) == SQLITE_OK &&
              sqlite3_bind_int(row, 1, brokers_max) == SQLITE_OK;
    while (ok && sqlite3_step(row) == SQLITE_ROW) {
        struct slice host = database_column(row, 0);
        struct point_listener l = {.port = sqlite3_column_int(row, 1),
                                   .security_protocol = (int16_t)sqlite3_column_int(row, 2)};
        snprintf(l.host, sizeof(l.host), SLICE_FMT, SLICE_ARG(host));
        vec_push(&out->list, l);
    }
    return end(db, sqlite3_finalize(row) == SQLITE_OK && ok, out->reason);
}

int point_file_topic(const char *path, const char *topic, struct arena *arena,
                     struct point_rows *out)
{
    sqlite3 *db = nullptr;
    sqlite3_stmt *row = nullptr;
    bool ok = sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK &&
              sqlite3_prepare_v2(db, OF_TOPIC, -1, &row, nullptr) == SQLITE_OK &&
              sqlite3_bind_text(row, 1, topic, -1, SQLITE_STATIC) == SQLITE_OK;
    while (ok && sqlite3_step(row) == SQLITE_ROW) {
        struct point_row found = {.kind = (enum point_row_kind)sqlite3_column_int(row, 0),
                                  .name = arena_copy(arena, database_column(row, 1)),
                                  .text = arena_copy(arena, database_column(row, 2)),
                                  .partition = sqlite3_column_int(row, 3),
                                  .offset = sqlite3_column_int64(row, 4)};
        vec_push(&out->list, found);
    }
    return end(db, sqlite3_finalize(row) == SQLITE_OK && ok, out->reason);
}

bool point_file_has_secrets(const char *path, bool (*is_secret)(struct slice name))
{
    sqlite3 *db = nullptr;
    sqlite3_stmt *row = nullptr;
    char reason[POINT_REASON_SIZE];
    bool lacks =
        sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK &&
        sqlite3_prepare_v2(db,
                           "SELECT NULL FROM users UNION SELECT NULL FROM delegation_tokens"
                           " UNION SELECT name FROM configs WHERE length(topic_id)=0"
                           " UNION SELECT name FROM resource_configs WHERE kind=?",
                           -1, &row, nullptr) == SQLITE_OK &&
        sqlite3_bind_int(row, 1, RESOURCE_BROKER) == SQLITE_OK;
    while (lacks && sqlite3_step(row) == SQLITE_ROW)
        lacks = sqlite3_column_type(row, 0) != SQLITE_NULL && !is_secret(database_column(row, 0));
    return end(db, sqlite3_finalize(row) == SQLITE_OK && lacks, reason) != 0;
}

void point_file_deinit(struct point_file *file)
{
    FOR_EACH (log, file->logs.items, file->logs.count) {
        free(log->topic);
        free(log->replicas);
        buffer_deinit(&log->head);
        buffer_deinit(&log->saved.pieces);
    }
    FOR_EACH (gone, file->gone.items, file->gone.count)
        free(gone->name);
    vec_deinit(&file->gone);
    vec_deinit(&file->logs);
    vec_deinit(&file->brokers);
}

/* --- Changing --- */

static bool run(sqlite3 *db, const char *sql, int64_t number)
{
    sqlite3_stmt *s = nullptr;
    bool ok =
        sqlite3_prepare_v2(db, sql, -1, &s, nullptr) == SQLITE_OK &&
        (sqlite3_bind_parameter_count(s) == 0 || sqlite3_bind_int64(s, 1, number) == SQLITE_OK) &&
        sqlite3_step(s) == SQLITE_DONE;
    sqlite3_finalize(s);
    return ok;
}

static bool set(sqlite3 *db, const char *name, int64_t value)
{
    char sql[160];
    snprintf(sql, sizeof(sql),
             "REPLACE INTO resource_configs VALUES(%d, '" SLICE_FMT "', '%s', ?1)", RESOURCE_TIER,
             SLICE_ARG(TIER_RESOURCE), name);
    return run(db, sql, value);
}

int point_file_save(const char *path, struct point_file *file)
{
    sqlite3 *db = nullptr;
    sqlite3_stmt *s = nullptr;
    bool ok = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, nullptr) == SQLITE_OK &&
              run(db, "PRAGMA synchronous=OFF", 0) && run(db, "BEGIN", 0) &&
              run(db, "CREATE" POINT_LOGS, 0) &&
              sqlite3_prepare_v2(db, "INSERT INTO point_logs VALUES(?,?,?,?,?,?)", -1, &s,
                                 nullptr) == SQLITE_OK;
    FOR_EACH (log, file->logs.items, file->logs.count) {
        if (!ok)
            break;
        sqlite3_bind_blob(s, 1, &log->topic_id, sizeof(log->topic_id), SQLITE_STATIC);
        sqlite3_bind_int(s, 2, log->partition);
        sqlite3_bind_int64(s, 3, log->saved.start_offset);
        sqlite3_bind_int64(s, 4, log->saved.end_offset);
        sqlite3_bind_int64(s, 5, log->saved.end_before);
        sqlite3_bind_blob(s, 6, log->saved.pieces.data, (int)log->saved.pieces.size, SQLITE_STATIC);
        ok = sqlite3_step(s) == SQLITE_DONE && sqlite3_reset(s) == SQLITE_OK;
    }
    sqlite3_finalize(s);
    return end(db, ok && run(db, "COMMIT", 0), file->reason);
}

static bool fill_ends(sqlite3 *db, const struct point_file *file)
{
    sqlite3_stmt *s = nullptr;
    bool ok =
        run(db,
            "CREATE TEMP TABLE ends(topic_id, name, partition, log_start, log_end, node, tiered,"
            " drops_head, keeps_records, UNIQUE(topic_id, partition), UNIQUE(name, partition))",
            0) &&
        sqlite3_prepare_v2(db, "INSERT INTO ends VALUES(?,?,?,?,?,?,?,?,?)", -1, &s, nullptr) ==
            SQLITE_OK;
    if (ok) {
        FOR_EACH (log, file->logs.items, file->logs.count) {
            sqlite3_bind_blob(s, 1, &log->topic_id, sizeof(log->topic_id), SQLITE_STATIC);
            sqlite3_bind_text(s, 2, log->topic, -1, SQLITE_STATIC);
            sqlite3_bind_int(s, 3, log->partition);
            sqlite3_bind_int64(s, 4, log->start_offset);
            sqlite3_bind_int64(s, 5, log->log_end_offset);
            sqlite3_bind_int(s, 6, log->node_id);
            sqlite3_bind_int(s, 7, log->tiered);
            sqlite3_bind_int(s, 8, log->drops_head);
            sqlite3_bind_int(s, 9, log->keeps_records);
            ok = ok && sqlite3_step(s) == SQLITE_DONE && sqlite3_reset(s) == SQLITE_OK;
        }
    }
    sqlite3_finalize(s);
    return ok;
}

static bool fence_one(sqlite3_stmt *row, sqlite3_stmt *update)
{
    struct txn *t;
    struct buffer value = {0};
    if (txn_decode(database_column(row, 0), database_column(row, 1), &t) != 0)
        return false;
    t->epoch = MAX(t->epoch, (int16_t)EPOCH_LAST);
    t->last_epoch = -1;
    t->previous_producer_id = -1;
    t->timeout_ms = 1;
    txn_encode(t, &value);
    sqlite3_bind_int(update, 1, t->epoch);
    sqlite3_bind_blob(update, 2, value.data, (int)value.size, SQLITE_STATIC);
    sqlite3_bind_value(update, 3, sqlite3_column_value(row, 0));
    bool ok = sqlite3_step(update) == SQLITE_DONE && sqlite3_reset(update) == SQLITE_OK;
    buffer_deinit(&value);
    txn_free(t);
    return ok;
}

/* A producer that has outlived the cluster would commit a transaction whose first records are lost.
 * Its epoch may be any later one, so each id gets the last. Open transactions time out at once. */
static bool fence_producers(sqlite3 *db)
{
    sqlite3_stmt *row = nullptr, *update = nullptr;
    bool ok = sqlite3_prepare_v2(db, "SELECT transactional_id, value FROM transactions", -1, &row,
                                 nullptr) == SQLITE_OK &&
              sqlite3_prepare_v2(db,
                                 "UPDATE transactions SET producer_epoch=?, value=?"
                                 " WHERE transactional_id=?",
                                 -1, &update, nullptr) == SQLITE_OK;
    while (ok && sqlite3_step(row) == SQLITE_ROW)
        ok = fence_one(row, update);
    ok = sqlite3_finalize(row) == SQLITE_OK && ok;
    sqlite3_finalize(update); /* last, so that the database's message is its failure */
    return ok;
}

int point_file_settle(const char *path, struct point_file *file, int32_t node_id)
{
    sqlite3 *db = nullptr;
    bool ok = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, nullptr) == SQLITE_OK &&
              run(db, "PRAGMA temp_store=MEMORY", 0) && run(db, "BEGIN", 0) &&
              fill_ends(db, file) && run(db, ADD_HEADS, 0) && run(db, DROP_HEADS, 0) &&
              run(db, KEEP_RECORDS, 0);
    if (ok && file->store_id[0] == '\0')
        ok = run(db, "DELETE FROM resource_configs WHERE kind=?", RESOURCE_TIER);
#define TABLE(name, sql, put, load, digest, grows, deleted, restored, state)                       \
    if (ok && !database_lacks_table(db, #name)) {                                                  \
        restored                                                                                   \
    }
#define ON_RESTORE(sql)
#define FROM_STORE(sql) ok = ok && run(db, sql, node_id);
#include "coord/image/tables.def"
    ok = ok && fence_producers(db) && set(db, TIER_GENERATION, file->generation) &&
         set(db, RESTORED_FROM_MS, file->restored_from_ms) &&
         set(db, RESTORED_PLAN, file->restored_plan) && run(db, "COMMIT", 0);
    return end(db, ok, file->reason);
}

int point_file_set_read_only(const char *path, char reason[POINT_REASON_SIZE])
{
    sqlite3 *db = nullptr;
    bool ok = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, nullptr) == SQLITE_OK &&
              set(db, TIER_READ_ONLY, 1);
    return end(db, ok, reason);
}
