/* Opens the database and commits one transaction for each log entry. */
#include "coord/database/database_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/logging.h"

constexpr int ROOM_WAIT_MS = 100; /* between two checks of a full disk */
constexpr int ROOM_BYTES_MIN = 64 << 10;

#define FROM_PARTITION_ON                                                                          \
    " partition, committed_offset, leader_epoch, metadata, commit_time_ms, expire_time_ms"

static const char *const statements[DATABASE_STATEMENTS] = {
    [DATABASE_BEGIN] = "BEGIN IMMEDIATE",
    [DATABASE_COMMIT] = "COMMIT",
    [DATABASE_TRIM_REMOVALS] =
        "DELETE FROM removals WHERE number <= (SELECT max(number) FROM removals) - ?",
    [DATABASE_DELETE_TOPIC_OFFSETS] =
        "DELETE FROM group_offsets WHERE topic IN (SELECT value FROM json_each(?))",
    /* It takes {"name": "id"}. */
    [DATABASE_KEEP_OFFSETS] =
        "WITH kept AS (SELECT key AS topic, value AS id FROM json_each(?) LIMIT -1)"
        " INSERT OR REPLACE INTO deleted_offsets SELECT id, -1, group_id," FROM_PARTITION_ON
        " FROM group_offsets CROSS JOIN kept USING(topic)"
        " UNION ALL SELECT id, producer_id, group_id," FROM_PARTITION_ON
        " FROM txn_offsets CROSS JOIN kept USING(topic)",
    [DATABASE_RETURN_OFFSETS] =
        "INSERT OR REPLACE INTO group_offsets SELECT group_id, ?2," FROM_PARTITION_ON
        " FROM deleted_offsets WHERE topic=?1 AND producer_id<0",
    [DATABASE_RETURN_PENDING_OFFSETS] =
        "INSERT OR REPLACE INTO txn_offsets SELECT producer_id, group_id, ?2," FROM_PARTITION_ON
        " FROM deleted_offsets WHERE topic=?1 AND producer_id>=0",
    [DATABASE_COMMIT_KEPT_OFFSETS] = "UPDATE OR REPLACE deleted_offsets SET producer_id=-1"
                                     " WHERE producer_id=? AND commit_time_ms>=0",
    [DATABASE_DELETE_KEPT_OFFSETS] =
        "DELETE FROM deleted_offsets WHERE producer_id=? AND producer_id>=0",
    [DATABASE_UPDATE_OFFSETS] =
        "UPDATE OR FAIL group_offsets SET committed_offset=new_offset(partition),"
        " leader_epoch=new_epoch(partition), metadata=?, commit_time_ms=?, expire_time_ms=?"
        " WHERE group_id=? AND topic=? AND partition BETWEEN ? AND ?"
        " AND new_offset(partition) IS NOT NULL",
    [DATABASE_HAS_PENDING_OFFSETS] = "SELECT 1 FROM txn_offsets WHERE group_id=?",
    [DATABASE_OUTDATE_PENDING_OFFSET] =
        "UPDATE txn_offsets SET commit_time_ms=-1 WHERE group_id=? AND topic=? AND partition=?",
    [DATABASE_DELETE_PENDING_OFFSET] =
        "DELETE FROM txn_offsets WHERE group_id=? AND topic=? AND partition=?",
    [DATABASE_DELETE_PENDING_OFFSETS] = "DELETE FROM txn_offsets WHERE group_id=?",
    [DATABASE_DELETE_TOPIC_PENDING_OFFSETS] =
        "DELETE FROM txn_offsets WHERE topic IN (SELECT value FROM json_each(?))",
    /* The next statement compares times. With ?10 they follow the order of the log. */
    [DATABASE_PUT_TXN_OFFSET] =
        "INSERT OR REPLACE INTO txn_offsets VALUES(?1,?2,?3,?4,?5,?6,?7,"
        " max(?8, ifnull((SELECT max(commit_time_ms)+1 FROM txn_offsets WHERE ?10 AND group_id=?2"
        " AND topic=?3 AND partition=?4 AND producer_id<>?1), ?8)), ?9)",
    [DATABASE_OUTDATE_OLDER_OFFSETS] =
        "UPDATE txn_offsets SET commit_time_ms=-1 WHERE (producer_id, group_id, topic, partition) "
        "IN"
        " (SELECT other.producer_id, group_id, topic, partition FROM txn_offsets AS own"
        " JOIN txn_offsets AS other USING (group_id, topic, partition) WHERE own.producer_id=?"
        " AND other.producer_id<>own.producer_id AND other.commit_time_ms<=own.commit_time_ms)",
    [DATABASE_COMMIT_TXN_OFFSETS] =
        "INSERT OR REPLACE INTO group_offsets SELECT group_id, topic, partition, committed_offset,"
        " leader_epoch, metadata, commit_time_ms, expire_time_ms FROM txn_offsets"
        " WHERE producer_id=? AND commit_time_ms>=0 ORDER BY group_id, topic, partition",
    [DATABASE_GROUPS_OF_PRODUCER] = "SELECT DISTINCT group_id FROM txn_offsets WHERE producer_id=?",
    [DATABASE_GET_PARTITIONS] =
        "SELECT leader, leader_epoch, partition_epoch, replicas, isr, elr, adding, removing,"
        " last_known_leader, offline, awaits_leader, unsure, reports, successor, move_canceled"
        " FROM partitions WHERE topic_id=? ORDER BY partition",
    [DATABASE_GET_CONFIGS] = "SELECT name, value FROM configs WHERE topic_id=? ORDER BY name",
    [DATABASE_GET_MIRRORED] = "SELECT mirror, source_id, state, reason, changed_ms, attempt,"
                              " limit_ms FROM mirrored_topics WHERE topic_id=?",
    /* LIMIT makes SQLite read the JSON once. */
    [DATABASE_LOWER_OFFSETS] =
        "WITH ends AS (SELECT json_extract(value,'$[0]') AS t,"
        " json_extract(value,'$[1]') AS p, json_extract(value,'$[2]') AS o FROM json_each(?)"
        " LIMIT -1) UPDATE group_offsets SET committed_offset=o, leader_epoch=-1 FROM ends"
        " WHERE topic=t AND partition=p AND committed_offset>o",
};

/* SQLite says "disk I/O error" for every cause, and a commit does not keep the errno. */
void database_fail(sqlite3 *db, const char *what)
{
    int err = errno, code = sqlite3_extended_errcode(db);
    const char *path = db != nullptr ? sqlite3_db_filename(db, "main") : nullptr;
    LOG_ERROR("cannot keep the metadata database, stopping",
              "during=\"%s\" error=\"%s\" code=%d cause=\"%s\" path=%s", what, sqlite3_errmsg(db),
              code, (code & 0xff) == SQLITE_IOERR ? strerror(err) : sqlite3_errstr(code),
              path != nullptr ? path : "");
    abort();
}

sqlite3_stmt *database_prepare(sqlite3 *db, const char *sql)
{
    sqlite3_stmt *statement;
    if (sqlite3_prepare_v3(db, sql, -1, SQLITE_PREPARE_PERSISTENT, &statement, nullptr) !=
        SQLITE_OK)
        database_fail(db, sql);
    return statement;
}

bool database_step(sqlite3 *db, sqlite3_stmt *statement)
{
    int rc = sqlite3_step(statement);
    if (rc == SQLITE_ROW)
        return true;
    if (rc != SQLITE_DONE)
        database_fail(db, sqlite3_sql(statement));
    sqlite3_reset(statement);
    return false;
}

void database_bind_text(sqlite3_stmt *statement, int at, struct slice text)
{
    if (slice_is_null(text))
        sqlite3_bind_null(statement, at);
    else
        sqlite3_bind_text(statement, at, (const char *)text.data, (int)text.size, SQLITE_STATIC);
}

void database_bind_blob(sqlite3_stmt *statement, int at, struct slice blob)
{
    if (slice_is_null(blob))
        sqlite3_bind_null(statement, at);
    else
        sqlite3_bind_blob(statement, at, blob.data, (int)blob.size, SQLITE_STATIC);
}

struct slice database_column(sqlite3_stmt *statement, int at)
{
    if (sqlite3_column_type(statement, at) == SQLITE_NULL)
        return SLICE_NULL;
    const void *data = sqlite3_column_blob(statement, at);
    size_t size = (size_t)sqlite3_column_bytes(statement, at);
    return slice_of(data ? data : "", size);
}

static void remove_files(const char *path)
{
    static const char *const suffixes[] = {"", "-wal", "-shm", "-journal"};
    for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++) {
        char name[4096];
        snprintf(name, sizeof(name), "%s%s", path, suffixes[i]);
        unlink(name);
    }
}

/* Makes the empty file, because SQLite would let other users of the machine open it. The files that
 * SQLite makes beside it get the same mode. */
static int create_private(const char *path)
{
    int fd = open(path, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
    if (fd < 0)
        LOG_ERROR("cannot make the metadata database", "path=%s error=\"%s\"", path,
                  strerror(errno));
    return fd < 0 || close(fd) != 0 ? -EIO : 0;
}

int database_open(const char *path, void (*disk_full)(void *arg), void *arg, struct database **out)
{
    static const char settings[] = "PRAGMA journal_mode=WAL; PRAGMA synchronous=OFF;"
                                   "PRAGMA wal_autocheckpoint=4000; PRAGMA temp_store=MEMORY;"
                                   /* Write to the disk only in a commit, so that only a commit can
                                    * find it full. */
                                   "PRAGMA cache_spill=OFF;";
    *out = nullptr;
    remove_files(path);
    if (create_private(path) != 0)
        return -EIO;
    struct database *s = mem_zalloc(sizeof(*s));
    s->path = mem_strdup(path);
    s->checks = page_checks_new();
    s->disk_full = disk_full;
    s->disk_full_arg = arg;
    s->whole_max = DATABASE_WHOLE_MAX;
    mutex_init(&s->lock);
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    if (sqlite3_open_v2(path, &s->db, flags, page_checks_vfs(s->checks)) != SQLITE_OK ||
        sqlite3_exec(s->db, settings, nullptr, nullptr, nullptr) != SQLITE_OK ||
        sqlite3_exec(s->db, database_schema, nullptr, nullptr, nullptr) != SQLITE_OK) {
        LOG_ERROR("cannot make the metadata database", "path=%s error=\"%s\"", path,
                  database_lacks_room(s) ? strerror(ENOSPC) : sqlite3_errmsg(s->db));
        database_close(s);
        return -EIO;
    }
    sqlite3_busy_timeout(s->db, 5000);
    database_offsets_open(s);
    for (int i = 0; i < DATABASE_STATEMENTS; i++)
        s->statements[i] = database_prepare(s->db, statements[i]);
    database_tables_open(s);
    *out = s;
    return 0;
}

void database_close(struct database *s)
{
    if (s == nullptr)
        return;
    database_readers_free(s);
    if (database_disconnect(s->db) == SQLITE_OK) /* or the connection still uses the checks */
        page_checks_free(s->checks);
    mutex_deinit(&s->lock);
    free(s->path);
    free(s);
}

static bool means_full(int err)
{
    return err == ENOSPC || err == EDQUOT;
}

/* Checks several signs, because SQLite has a separate error code only for a write that failed with
 * ENOSPC. It has none for a quota, or when the WAL's index cannot grow. And only some of its
 * functions keep the errno of the system call. */
bool database_lacks_room(struct database *s)
{
    int err = errno, rc = sqlite3_errcode(s->db) & 0xff;
    struct statvfs disk;
    if (rc != SQLITE_IOERR)
        return rc == SQLITE_FULL;
    return means_full(err) || means_full(sqlite3_system_errno(s->db)) ||
           (statvfs(s->path, &disk) == 0 && disk.f_bavail * disk.f_frsize < ROOM_BYTES_MIN);
}

void database_roll_back(struct database *s)
{
    if (sqlite3_get_autocommit(s->db) == 0 &&
        sqlite3_exec(s->db, "ROLLBACK", nullptr, nullptr, nullptr) != SQLITE_OK)
        database_fail(s->db, "ROLLBACK");
}

/* Returns false when the disk is full. Then the transaction was rolled back. */
static bool commit(struct database *s)
{
    int rc = sqlite3_step(s->statements[DATABASE_COMMIT]);
    if (rc != SQLITE_DONE && !database_lacks_room(s))
        database_fail(s->db, "COMMIT");
    sqlite3_reset(s->statements[DATABASE_COMMIT]);
    database_roll_back(s);
    return rc == SQLITE_DONE;
}

void database_await_room(struct database *s, bool *told)
{
    struct timespec pause = {.tv_nsec = ROOM_WAIT_MS * 1000000};
    if (atomic_load(&s->given_up))
        database_fail(s->db, "waiting for room on the disk");
    if (!*told)
        LOG_ERROR("the metadata's disk is full, waiting for room", "path=%s", s->path);
    if (s->disk_full != nullptr)
        s->disk_full(s->disk_full_arg);
    nanosleep(&pause, nullptr);
    *told = true;
}

void database_has_room(const struct database *s, bool told)
{
    if (told)
        LOG_INFO("the metadata's disk has room again", "path=%s", s->path);
}

void database_give_up(struct database *s)
{
    if (s != nullptr)
        atomic_store(&s->given_up, true);
}

static bool apply_once(struct database *s, int64_t index, const struct changes *changes,
                       const struct image *img)
{
    database_run(s, s->statements[DATABASE_BEGIN], nullptr, 0);
    database_put_changes(s, index, changes, img);
    return commit(s);
}

void database_apply(struct database *s, int64_t index, const struct changes *changes,
                    const struct image *img)
{
    bool told = false;
    while (changes->list.count > 0 && !apply_once(s, index, changes, img))
        database_await_room(s, &told);
    if (changes->list.count > 0)
        s->changed_index = index;
    database_has_room(s, told);
}

int64_t database_changed_index(const struct database *s)
{
    return s->changed_index;
}
