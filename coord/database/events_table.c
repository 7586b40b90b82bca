/* The table of events in SQLite. */
#include "coord/database/events_table.h"

#include <fcntl.h>
#include <sqlite3.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/ids.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"

constexpr int PARTITIONS_SHOWN = 400; /* bytes of a list in an answer */

/* `partitions` may be long. It comes last, so that a search by other columns does not read it. */
#define COLUMNS                                                                                    \
    "time_ms, node, broker, count, copy_of, size, kind, resource, subject, old, new, "             \
    "details, reason, principal, address, partitions"
enum { AT_TIME = 1, AT_NODE, AT_BROKER, AT_COUNT, AT_COPY_OF, AT_SIZE, AT_TEXTS };

/* Only checkpoints are synced. So a power cut takes the newest events, but not the whole file. */
static const char SCHEMA[] =
    "PRAGMA synchronous = NORMAL; PRAGMA journal_mode = WAL; PRAGMA cache_size = -128;"
    "PRAGMA wal_autocheckpoint = 64; PRAGMA journal_size_limit = 262144;"
    "PRAGMA temp_store = MEMORY;"
    "CREATE TABLE IF NOT EXISTS events (id INTEGER PRIMARY KEY AUTOINCREMENT, time_ms INTEGER,"
    " node INTEGER, broker INTEGER, count INTEGER, copy_of INTEGER, size INTEGER, kind TEXT,"
    " resource TEXT, subject TEXT, old TEXT, new TEXT, details TEXT, reason TEXT, principal TEXT,"
    " address TEXT, partitions TEXT)";

#define FIND                                                                                       \
    "SELECT id, " COLUMNS " FROM events WHERE time_ms >= ?1"                                       \
    " AND (?2 = '' OR instr(',' || ?2 || ',', ',' || kind || ','))"                                \
    " AND (?3 IN ('', resource) AND ?4 IN ('', subject) OR ?3 = 'broker' AND broker = ?4"          \
    " OR ?3 IN ('', 'topic') AND subject = '' AND instr(' ' || partitions, ' ' || ?4 || ':'))"

/* Deletes the oldest eighth of the kind that is the largest by this measure. */
#define TRIM(measure)                                                                              \
    "WITH most AS (SELECT kind, count(*) AS n FROM events GROUP BY kind ORDER BY sum(" measure     \
    ") DESC LIMIT 1) DELETE FROM events WHERE id IN (SELECT id FROM events"                        \
    " WHERE kind = (SELECT kind FROM most) ORDER BY id LIMIT (SELECT n / 8 + 1 FROM most))"

struct events_table {
    char path[4096];
    int64_t rows_max, bytes_max;
    sqlite3 *db; /* NULL: not open */
    sqlite3_stmt *insert;
    int64_t rows;
    int64_t added; /* since the last commit */
    bool warned;   /* nothing was written since the last warning */
};

struct events_table *events_table_new(const char *dir, int64_t rows_max, int64_t bytes_max)
{
    struct events_table *t = mem_zalloc(sizeof(*t));
    snprintf(t->path, sizeof(t->path), "%s/" EVENTS_FILE, dir);
    t->rows_max = rows_max;
    t->bytes_max = bytes_max;
    return t;
}

static void file_close(struct events_table *t)
{
    sqlite3_finalize(t->insert);
    sqlite3_close(t->db);
    t->insert = nullptr;
    t->db = nullptr;
}

void events_table_free(struct events_table *t)
{
    if (t != nullptr)
        file_close(t);
    free(t);
}

/* Closes the file after an error. Returns true if it was damaged, and is deleted. */
static bool fail(struct events_table *t)
{
    static const char *const ENDINGS[] = {"-wal", "-shm", ""};
    int rc = sqlite3_errcode(t->db);
    bool damaged = rc == SQLITE_CORRUPT || rc == SQLITE_NOTADB || rc == SQLITE_ERROR ||
                   rc == SQLITE_READONLY || rc == SQLITE_CONSTRAINT;
    if (!t->warned)
        LOG_WARN("could not use the table of events", "file=%s error=\"%s\" next=\"%s\"", t->path,
                 sqlite3_errmsg(t->db),
                 damaged ? "it is replaced by an empty one" : "events are skipped for now");
    t->warned = true;
    file_close(t);
    for (size_t i = 0; damaged && i < ARRAY_COUNT(ENDINGS); i++) {
        char path[sizeof(t->path) + 8];
        snprintf(path, sizeof(path), "%s%s", t->path, ENDINGS[i]);
        unlink(path);
    }
    return damaged;
}

static bool run(struct events_table *t, const char *sql)
{
    return sqlite3_exec(t->db, sql, nullptr, nullptr, nullptr) == SQLITE_OK;
}

/* Returns -1 after an error. */
static int64_t number_of(struct events_table *t, const char *sql)
{
    sqlite3_stmt *s = nullptr;
    bool found = sqlite3_prepare_v2(t->db, sql, -1, &s, nullptr) == SQLITE_OK &&
                 sqlite3_step(s) == SQLITE_ROW;
    int64_t number = found ? sqlite3_column_int64(s, 0) : -1;
    sqlite3_finalize(s);
    return number;
}

static bool file_try(struct events_table *t)
{
    /* Events name users and addresses. SQLite would let everybody read a file that it creates. */
    int fd = open(t->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0)
        close(fd);
    return sqlite3_open_v2(t->path, &t->db, SQLITE_OPEN_READWRITE, nullptr) == SQLITE_OK &&
           sqlite3_busy_timeout(t->db, 1000) == SQLITE_OK && run(t, SCHEMA) &&
           (t->rows = number_of(t, "SELECT count(*) FROM events")) >= 0 &&
           sqlite3_prepare_v2(t->db,
                              "INSERT INTO events (" COLUMNS
                              ") VALUES (?, ?, nullif(?, -1), ?, nullif(?, -1), "
                              "?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
                              -1, &t->insert, nullptr) == SQLITE_OK;
}

static bool file_open(struct events_table *t)
{
    for (int tries = 0; t->db == nullptr && tries < 2; tries++)
        if (!file_try(t) && !fail(t))
            break;
    return t->db != nullptr;
}

/* --- Writing --- */

static void text_bind(sqlite3_stmt *s, int at, struct slice text)
{
    sqlite3_bind_text(s, at, text.size > 0 ? (const char *)text.data : "", (int)text.size,
                      SQLITE_STATIC);
}

void events_table_add(struct events_table *t, const struct events_row *row, int32_t copy_of)
{
    const struct slice *texts[] = EVENTS_ROW_TEXTS(row);
    if (t->added++ == 0 && file_open(t) && !run(t, "BEGIN"))
        fail(t);
    if (t->db == nullptr)
        return;
    sqlite3_bind_int64(t->insert, AT_TIME, row->time_ms);
    sqlite3_bind_int(t->insert, AT_NODE, row->node);
    sqlite3_bind_int(t->insert, AT_BROKER, row->count > 0 ? row->broker : -1);
    sqlite3_bind_int(t->insert, AT_COUNT, row->count);
    sqlite3_bind_int(t->insert, AT_COPY_OF, copy_of);
    size_t size = 0;
    for (int i = 0; i < (int)ARRAY_COUNT(texts); i++) {
        text_bind(t->insert, AT_TEXTS + i, *texts[i]);
        size += texts[i]->size;
    }
    sqlite3_bind_int64(t->insert, AT_SIZE, (int64_t)size);
    t->rows++;
    sqlite3_step(t->insert);
    if (sqlite3_reset(t->insert) != SQLITE_OK)
        fail(t);
}

static int64_t bytes_used(struct events_table *t)
{
    return (number_of(t, "PRAGMA page_count") - number_of(t, "PRAGMA freelist_count")) *
           number_of(t, "PRAGMA page_size");
}

static bool trim(struct events_table *t)
{
    while (t->rows > t->rows_max || bytes_used(t) > t->bytes_max) {
        if (!run(t, t->rows > t->rows_max ? TRIM("1") : TRIM("40 + size")))
            return false;
        if (sqlite3_changes(t->db) == 0)
            break;
        t->rows -= sqlite3_changes(t->db);
    }
    return true;
}

int64_t events_table_commit(struct events_table *t)
{
    int64_t added = t->added;
    t->added = 0;
    if (added == 0 || t->db == nullptr)
        return added;
    if (!trim(t) || !run(t, "COMMIT")) {
        fail(t);
        return added;
    }
    t->warned = false;
    return 0;
}

/* --- Reading --- */

/* Counts the numbers of a list such as "0-2,5". If `only` is not -1, no other one counts. */
static int32_t numbers_count(const char *list, int32_t only)
{
    uint64_t count = 0;
    for (char *end = nullptr; end == nullptr || *end == ','; list = end + 1) {
        uint64_t first = strtoull(list, &end, 10);
        uint64_t last = *end == '-' ? strtoull(end + 1, &end, 10) : first;
        count += only < 0 ? last - first + 1 : first <= (uint64_t)only && (uint64_t)only <= last;
    }
    return (int32_t)MIN(count, INT32_MAX);
}

/* Returns false if none of the row's partitions is asked for. The list ends with a NUL. */
static bool reduce(struct events_row *row, const struct node_facts_request *q, struct arena *arena)
{
    struct slice rest = row->partitions, entry;
    size_t size = q->subject.size;
    if (row->count == 0 || size == 0 || slice_equals_text(q->resource, "broker"))
        return true;
    while (slice_next(&rest, ' ', &entry)) {
        if (entry.size <= size || entry.data[size] != ':' ||
            !slice_equal(slice_of(entry.data, size), q->subject))
            continue;
        row->subject = q->subject;
        row->partitions = entry;
        row->count = numbers_count((const char *)entry.data + size + 1, q->partition);
        if (q->partition >= 0 && row->count > 0)
            row->partitions =
                arena_printf(arena, SLICE_FMT ":%d", SLICE_ARG(q->subject), q->partition);
        return row->count > 0;
    }
    return false;
}

static int32_t node_at(sqlite3_stmt *s, int at)
{
    return sqlite3_column_type(s, at) == SQLITE_NULL ? -1 : sqlite3_column_int(s, at);
}

/* The texts are valid until the next step. */
static struct events_row row_read(sqlite3_stmt *s)
{
    struct events_row row = {.id = sqlite3_column_int64(s, 0),
                             .time_ms = sqlite3_column_int64(s, AT_TIME),
                             .node = node_at(s, AT_NODE),
                             .broker = node_at(s, AT_BROKER),
                             .count = sqlite3_column_int(s, AT_COUNT)};
    struct slice *texts[] = EVENTS_ROW_TEXTS(&row);
    for (int i = 0; i < (int)ARRAY_COUNT(texts); i++) {
        const char *text = (const char *)sqlite3_column_text(s, AT_TEXTS + i);
        *texts[i] = slice_from_text(text != nullptr ? text : "");
    }
    return row;
}

/* Returns how many rows of this kind there were, with this one. */
static intptr_t kind_count(struct map *kinds, struct slice kind)
{
    intptr_t count = (intptr_t)map_find(kinds, kind) + 1;
    map_put(kinds, kind, (void *)count);
    return count;
}

static void row_keep(struct events_row *row, struct arena *arena, struct events_rows *out)
{
    if (row->partitions.size > PARTITIONS_SHOWN)
        row->partitions =
            arena_printf(arena, "%.*s...", PARTITIONS_SHOWN, (const char *)row->partitions.data);
    vec_push(&out->list, events_row_copy(arena, row));
}

int64_t events_table_find(struct events_table *t, const struct node_facts_request *q,
                          const int32_t *answered, int answered_count, struct arena *arena,
                          struct events_rows *out)
{
    const char *sql =
        q->forwards ? FIND " AND id > ?5 ORDER BY id" : FIND " AND id < ?5 ORDER BY id DESC";
    struct map kinds = {0};
    sqlite3_stmt *s = nullptr;
    if (!file_open(t))
        return -1;
    int64_t newest = number_of(t, "SELECT max(seq) FROM sqlite_sequence");
    if (newest < 0 || sqlite3_prepare_v2(t->db, sql, -1, &s, nullptr) != SQLITE_OK) {
        fail(t);
        return -1;
    }
    sqlite3_bind_int64(s, 1, q->since_ms);
    text_bind(s, 2, q->kinds);
    text_bind(s, 3, q->resource);
    text_bind(s, 4, q->subject);
    sqlite3_bind_int64(s, 5, q->from_id);
    for (int found = 0; (q->explains || found < q->limit) && sqlite3_step(s) == SQLITE_ROW;) {
        struct events_row row = row_read(s);
        int32_t of = node_at(s, AT_COPY_OF);
        if ((of != EVENTS_ORIGINAL &&
             (answered == nullptr || ids_contain(answered, answered_count, of))) ||
            !reduce(&row, q, arena) || kind_count(&kinds, row.kind) > q->limit)
            continue;
        row_keep(&row, arena, out);
        found++;
    }
    map_deinit(&kinds);
    if (sqlite3_finalize(s) == SQLITE_OK)
        return newest;
    fail(t);
    return -1;
}
