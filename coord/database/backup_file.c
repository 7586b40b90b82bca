/* Reads and writes the file of a backup. Unlike metadata.db, it may be any file at all. */
#include "coord/database/backup_file.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "coord/database/database_internal.h"
#include "coord/image/image_mirrors.h"
#include "proto/base/order.h"

constexpr int FORMAT = 1;
#define ENDS                                                                                       \
    " backup_ends(topic_id BLOB, partition INTEGER, end_before INTEGER,"                           \
    " PRIMARY KEY(topic_id, partition)) WITHOUT ROWID"

static const char TABLES[] =
    "CREATE TABLE backup(format INTEGER, node_id INTEGER, taken_ms INTEGER);"
    "CREATE TABLE backup_logs(topic_id BLOB, partition INTEGER, disk INTEGER, bytes INTEGER,"
    " cleaned_offset INTEGER, PRIMARY KEY(topic_id, partition)) WITHOUT ROWID;"
    "CREATE TABLE backup_pauses(node_id INTEGER, id INTEGER);"
    "CREATE TABLE" ENDS ";";

/* `of` is the file of the backup: "main", or "other" if it is attached. */
#define NODE(of)             "(SELECT node_id FROM " of ".backup)"
#define NODE_IS_IN(of, list) " ','||" list "||',' LIKE '%,'||" NODE(of) "||',%' "
#define NODE_IS_IN_SYNC(of)  NODE_IS_IN(of, "isr||','||elr")
#define IS_COPIED(of)                                                                              \
    " (topic_id, partition) IN (SELECT topic_id, partition FROM " of ".backup_logs)"
#define COPIES_LEAD(of)                                                                            \
    "UPDATE main.partitions SET elr='', isr=" NODE(of) " WHERE" NODE_IS_IN_SYNC(                   \
        of) "AND" IS_COPIED(of) ";"
#define OWN_IN_SYNC NODE_IS_IN_SYNC("main")
#define OTHER_LACKS NODE_IS_IN_SYNC("other") "AND NOT" IS_COPIED("other")

static const char HEAD[] = "SELECT format, node_id, taken_ms,"
                           " (SELECT value FROM cluster WHERE key='applied_index'),"
                           " (SELECT value FROM cluster WHERE key='next_producer_id'),"
                           " (SELECT value FROM cluster WHERE key='cluster_id'),"
                           " (SELECT count(*) FROM brokers), (SELECT count(*) FROM partitions)"
                           " FROM backup";
#define LOGS(end_before, join)                                                                     \
    "SELECT name, topic_id, partition," OWN_IN_SYNC ", disk, bytes, cleaned_offset," end_before    \
    " FROM partitions JOIN topics USING(topic_id)"                                                 \
    " LEFT JOIN backup_logs USING(topic_id, partition)" join                                       \
    " WHERE" NODE_IS_IN("main", "replicas") "ORDER BY name, partition"
static const char LOGS_WITH_ENDS[] =
    LOGS("end_before", " LEFT JOIN backup_ends USING(topic_id, partition)");
static const char LOGS_WITHOUT_ENDS[] = LOGS("0", "");
static const char MIRRORED[] =
    "SELECT topic_id, partition, state, own_epoch FROM mirrored_partitions"
    " JOIN mirrored_topics USING(topic_id)";
static const char LACKING[] =
    "SELECT name, topic_id, partition, 1, NULL, 0, 0, 0"
    " FROM main.partitions JOIN main.topics USING(topic_id) WHERE" OTHER_LACKS
    " ORDER BY name, partition";

/* Runs a statement that has a file's name as its parameter. */
static bool run_with(sqlite3 *db, const char *sql, const char *path)
{
    sqlite3_stmt *s = nullptr;
    bool ok = sqlite3_prepare_v2(db, sql, -1, &s, nullptr) == SQLITE_OK &&
              sqlite3_bind_text(s, 1, path, -1, SQLITE_STATIC) == SQLITE_OK &&
              sqlite3_step(s) == SQLITE_DONE;
    sqlite3_finalize(s);
    return ok;
}

/* --- Writing --- */

static int write_end(sqlite3 *db, bool ok, const char *path)
{
    if (!ok)
        fprintf(stderr, "millrace: cannot write %s: %s\n", path, sqlite3_errmsg(db));
    sqlite3_close(db);
    return ok ? 0 : -EIO;
}

/* Runs the statements as one transaction, and frees them. */
static int change(const char *path, struct buffer *sql)
{
    sqlite3 *db = nullptr;
    buffer_append(sql, "COMMIT", sizeof("COMMIT"));
    bool ok = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, nullptr) == SQLITE_OK &&
              sqlite3_exec(db, "BEGIN", nullptr, nullptr, nullptr) == SQLITE_OK &&
              sqlite3_exec(db, (const char *)sql->data, nullptr, nullptr, nullptr) == SQLITE_OK;
    buffer_deinit(sql);
    return write_end(db, ok, path);
}

int backup_file_begin(const char *path, int32_t node_id, int64_t taken_ms)
{
    struct buffer sql = {0};
    buffer_printf(&sql, "%sINSERT INTO backup VALUES(%d, %d, %" PRId64 ");", TABLES, FORMAT,
                  node_id, taken_ms);
    return change(path, &sql);
}

static void insert_begin(struct buffer *sql, const char *table, const struct backup_log *log)
{
    buffer_printf(sql, "INSERT INTO %s VALUES(x'", table);
    FOR_EACH (byte, log->topic_id.bytes, sizeof(log->topic_id.bytes))
        buffer_printf(sql, "%02x", *byte);
    buffer_printf(sql, "', %d, ", log->partition);
}

int backup_file_finish(const char *path, const struct backup_file *file)
{
    struct buffer sql = {0};
    FOR_EACH (log, file->logs.items, file->logs.count) {
        insert_begin(&sql, "backup_ends", log);
        buffer_printf(&sql, "%" PRId64 ");", log->end_before);
        if (!log->copied)
            continue;
        insert_begin(&sql, "backup_logs", log);
        buffer_printf(&sql, "%d, %" PRId64 ", %" PRId64 ");", log->disk, log->bytes,
                      log->cleaned_offset);
    }
    FOR_EACH (pause, file->pauses.items, file->pauses.count)
        buffer_printf(&sql, "INSERT INTO backup_pauses VALUES(%d, %" PRId64 ");", pause->node_id,
                      pause->id);
    buffer_printf(&sql, "%s", COPIES_LEAD("main"));
    return change(path, &sql);
}

int backup_file_copy(const char *from, const char *to)
{
    sqlite3 *db = nullptr;
    bool ok = sqlite3_open_v2(from, &db, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK &&
              run_with(db, "VACUUM INTO ?", to);
    return write_end(db, ok, to);
}

int backup_file_join(const char *path, const char *other)
{
    sqlite3 *db = nullptr;
    bool ok = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, nullptr) == SQLITE_OK &&
              run_with(db, "ATTACH ? AS other", other) &&
              sqlite3_exec(db, COPIES_LEAD("other"), nullptr, nullptr, nullptr) == SQLITE_OK;
    return write_end(db, ok, path);
}

/* --- Reading. These functions return NULL, or what is wrong. --- */

typedef const char *row_reader(sqlite3_stmt *row, struct backup_file *out);

static const char *read_integrity(sqlite3_stmt *row, struct backup_file *out)
{
    (void)out;
    return slice_equals_text(database_column(row, 0), "ok") ? nullptr : "it is damaged";
}

static const char *read_head(sqlite3_stmt *row, struct backup_file *out)
{
    struct slice cluster_id = database_column(row, 5);
    out->node_id = sqlite3_column_int(row, 1);
    out->taken_ms = sqlite3_column_int64(row, 2);
    out->applied_index = sqlite3_column_int64(row, 3);
    out->next_producer_id = sqlite3_column_int64(row, 4);
    snprintf(out->cluster_id, sizeof(out->cluster_id), SLICE_FMT, SLICE_ARG(cluster_id));
    out->brokers_count = sqlite3_column_int64(row, 6);
    out->partitions_count = sqlite3_column_int64(row, 7);
    return sqlite3_column_int(row, 0) == FORMAT ? nullptr : "a newer version of Millrace wrote it";
}

struct partition_key {
    struct uuid topic_id;
    int32_t partition;
};

int32_t backup_file_own_epoch(const struct backup_file *file, struct uuid topic_id,
                              int32_t partition)
{
    struct partition_key key = {topic_id, partition};
    return (int32_t)(intptr_t)map_find(&file->own_epochs, MAP_KEY(key));
}

static const char *read_log(sqlite3_stmt *row, struct backup_file *out)
{
    struct slice name = database_column(row, 0), id = database_column(row, 1);
    struct backup_log log = {.partition = sqlite3_column_int(row, 2),
                             .in_sync = sqlite3_column_int(row, 3) != 0,
                             .copied = sqlite3_column_type(row, 4) != SQLITE_NULL,
                             .bytes = sqlite3_column_int64(row, 5),
                             .cleaned_offset = sqlite3_column_int64(row, 6),
                             .end_before = sqlite3_column_int64(row, 7)};
    log.disk = sqlite3_column_int(row, 4);
    if (id.size != sizeof(log.topic_id) || log.disk < 0 || name.size == 0 ||
        memchr(name.data, '/', name.size) != nullptr)
        return "a partition in it is not valid";
    memcpy(&log.topic_id, id.data, id.size);
    log.own_epoch = backup_file_own_epoch(out, log.topic_id, log.partition);
    log.topic = slice_to_text(name);
    vec_push(&out->logs, log);
    return nullptr;
}

static const char *read_mirrored(sqlite3_stmt *row, struct backup_file *out)
{
    struct slice id = database_column(row, 0);
    struct partition_key key = {.partition = sqlite3_column_int(row, 1)};
    int state = sqlite3_column_int(row, 2);
    bool follows = state != MIRROR_PROMOTED && state != MIRROR_SEALED;
    intptr_t own_epoch = follows ? INT32_MAX : sqlite3_column_int(row, 3);
    if (id.size != sizeof(key.topic_id))
        return "a partition in it is not valid";
    memcpy(&key.topic_id, id.data, id.size);
    if (own_epoch != 0)
        map_put(&out->own_epochs, MAP_KEY(key), (void *)own_epoch);
    return nullptr;
}

static const char *read_pause(sqlite3_stmt *row, struct backup_file *out)
{
    vec_push(&out->pauses,
             ((struct backup_pause){sqlite3_column_int(row, 0), sqlite3_column_int64(row, 1)}));
    return nullptr;
}

int64_t backup_file_pause(const struct backup_file *file, int32_t node_id)
{
    FOR_EACH (pause, file->pauses.items, file->pauses.count)
        if (pause->node_id == node_id)
            return pause->id;
    return 0;
}

static const char *read_txn(sqlite3_stmt *row, struct backup_file *out)
{
    struct txn *t;
    if (txn_decode(database_column(row, 0), database_column(row, 1), &t) != 0)
        return "a transaction in it is not valid";
    txn_free(map_put(&out->txns, MAP_KEY(t->producer_id), t));
    return nullptr;
}

static const char *read_rows(sqlite3 *db, const char *sql, row_reader *read,
                             struct backup_file *out)
{
    sqlite3_stmt *row = nullptr;
    const char *wrong = nullptr;
    if (sqlite3_prepare_v2(db, sql, -1, &row, nullptr) != SQLITE_OK)
        return sqlite3_errmsg(db);
    while (wrong == nullptr && sqlite3_step(row) == SQLITE_ROW)
        wrong = read(row, out);
    return sqlite3_finalize(row) == SQLITE_OK ? wrong : sqlite3_errmsg(db);
}

int backup_file_read(const char *path, struct backup_file *out)
{
    sqlite3 *db = nullptr;
    *out = (struct backup_file){.node_id = -1};
    const char *wrong = sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK
                            ? read_rows(db, "PRAGMA quick_check", read_integrity, out)
                            : strerror(sqlite3_system_errno(db));
    if (wrong == nullptr)
        wrong = read_rows(db, HEAD, read_head, out);
    if (wrong == nullptr && !database_lacks_table(db, "mirrored_partitions"))
        wrong = read_rows(db, MIRRORED, read_mirrored, out);
    if (wrong == nullptr)
        wrong = read_rows(
            db, database_lacks_table(db, "backup_ends") ? LOGS_WITHOUT_ENDS : LOGS_WITH_ENDS,
            read_log, out);
    if (wrong == nullptr && !database_lacks_table(db, "backup_pauses"))
        wrong = read_rows(db, "SELECT node_id, id FROM backup_pauses", read_pause, out);
    if (wrong == nullptr)
        wrong = read_rows(db, "SELECT transactional_id, value FROM transactions", read_txn, out);
    if (wrong != nullptr)
        fprintf(stderr, "millrace: cannot read %s as the metadata of a finished backup: %s\n", path,
                wrong);
    sqlite3_close(db);
    return wrong == nullptr ? 0 : -EBADMSG;
}

int backup_file_lacking(const char *path, const char *other, struct backup_file *out)
{
    sqlite3 *db = nullptr;
    *out = (struct backup_file){.node_id = -1};
    bool ok = sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK &&
              run_with(db, "ATTACH ? AS other", other);
    const char *wrong = ok ? read_rows(db, LACKING, read_log, out) : sqlite3_errmsg(db);
    if (wrong != nullptr)
        fprintf(stderr, "millrace: cannot compare %s with %s: %s\n", other, path, wrong);
    sqlite3_close(db);
    return wrong == nullptr ? 0 : -EBADMSG;
}

ORDER_BY_TWO(compare_logs, struct backup_log, topic, partition)

const struct backup_log *backup_file_find(const struct backup_file *file, const char *topic,
                                          int32_t partition)
{
    struct backup_log key = {.topic = (char *)topic, .partition = partition};
    if (file->logs.count == 0)
        return nullptr;
    return bsearch(&key, file->logs.items, file->logs.count, sizeof(key), compare_logs);
}

void backup_file_deinit(struct backup_file *file)
{
    FOR_EACH (log, file->logs.items, file->logs.count)
        free(log->topic);
    vec_deinit(&file->logs);
    vec_deinit(&file->pauses);
    MAP_FOR_EACH (entry, &file->txns)
        txn_free(entry->value);
    map_deinit(&file->txns);
    map_deinit(&file->own_epochs);
}
