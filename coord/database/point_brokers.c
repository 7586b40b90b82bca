/* Each former broker has one successor, so replicas stay spread as they were. */
#include "coord/database/point_brokers.h"

#include <errno.h>
#include <stdio.h>

#include "coord/database/database_internal.h"

struct ids {
    VEC(int32_t) list;
};

struct succession {
    struct ids all, fresh, gone;
};

/* The count if it is not there. */
static size_t place_of(const struct ids *ids, int32_t id)
{
    size_t at = 0;
    while (at < ids->list.count && ids->list.items[at] != id)
        at++;
    return at;
}

static bool has(const struct ids *ids, int32_t id)
{
    return place_of(ids, id) < ids->list.count;
}

static struct ids ids_of(const unsigned char *text)
{
    struct ids ids = {0};
    for (char *at = (char *)text; at != nullptr && *at >= '0' && *at <= '9'; at += *at == ',')
        vec_push(&ids.list, (int32_t)strtol(at, &at, 10));
    return ids;
}

/* `turn` spreads the replicas of a broker that has no successor of its own. */
static int32_t successor_of(const struct succession *s, int32_t id, const struct ids *taken,
                            size_t turn)
{
    size_t rank = place_of(&s->gone, id);
    size_t at = rank < s->fresh.list.count ? place_of(&s->all, s->fresh.list.items[rank]) : turn;
    while (has(taken, s->all.list.items[at % s->all.list.count]))
        at++;
    return s->all.list.items[at % s->all.list.count];
}

static void replicas_choose(const struct succession *s, sqlite3_stmt *row, size_t turn,
                            struct buffer *out)
{
    struct ids before = ids_of(sqlite3_column_text(row, 0));
    struct ids removing = ids_of(sqlite3_column_text(row, 1)), taken = {0};
    FOR_EACH (id, before.list.items, before.list.count)
        if (has(&s->all, *id) && !has(&removing, *id))
            vec_push(&taken.list, *id);
    FOR_EACH (id, before.list.items, before.list.count) {
        bool stays = has(&s->all, *id);
        if (has(&removing, *id) || (!stays && taken.list.count == s->all.list.count))
            continue;
        int32_t next = stays ? *id : successor_of(s, *id, &taken, turn);
        if (!stays)
            vec_push(&taken.list, next);
        buffer_printf(out, "%s%d", out->size > 0 ? "," : "", next);
    }
    vec_deinit(&before.list);
    vec_deinit(&removing.list);
    vec_deinit(&taken.list);
}

static bool log_place(const struct succession *s, struct point_log *log, size_t turn,
                      sqlite3_stmt *row, sqlite3_stmt *update)
{
    struct buffer text = {0};
    FOR_EACH (it, ((sqlite3_stmt *[]){row, update}), 2) {
        sqlite3_bind_blob(*it, 1, &log->topic_id, sizeof(log->topic_id), SQLITE_STATIC);
        sqlite3_bind_int(*it, 2, log->partition);
    }
    if (sqlite3_step(row) != SQLITE_ROW)
        return false;
    replicas_choose(s, row, turn, &text);
    free(log->replicas);
    log->replicas = slice_to_text(buffer_slice(&text));
    buffer_deinit(&text);
    sqlite3_bind_text(update, 3, log->replicas, -1, SQLITE_STATIC);
    return sqlite3_reset(row) == SQLITE_OK && sqlite3_step(update) == SQLITE_DONE &&
           sqlite3_reset(update) == SQLITE_OK;
}

static bool logs_place(sqlite3 *db, const struct succession *s, struct point_file *file)
{
    sqlite3_stmt *row = nullptr, *update = nullptr;
    bool ok = sqlite3_prepare_v2(
                  db, "SELECT replicas, removing FROM partitions WHERE topic_id=? AND partition=?",
                  -1, &row, nullptr) == SQLITE_OK &&
              sqlite3_prepare_v2(db,
                                 "UPDATE partitions SET replicas=?3, adding='', removing='',"
                                 " successor=-1 WHERE topic_id=?1 AND partition=?2",
                                 -1, &update, nullptr) == SQLITE_OK;
    for (size_t i = 0; ok && i < file->logs.count; i++)
        ok = log_place(s, &file->logs.items[i], i, row, update);
    sqlite3_finalize(row);
    sqlite3_finalize(update);
    return ok;
}

/* A new broker is fenced and has no address until it registers. */
static bool brokers_write(sqlite3 *db, const struct succession *s)
{
    struct buffer sql = {0};
    FOR_EACH (id, s->fresh.list.items, s->fresh.list.count)
        buffer_printf(&sql,
                      "INSERT INTO brokers(node_id, incarnation, epoch, fenced, shutting_down,"
                      " level) SELECT %d, zeroblob(16), 0, 1, 0, min(level) FROM brokers;",
                      *id);
    FOR_EACH (id, s->gone.list.items, s->gone.list.count)
        buffer_printf(&sql,
                      "DELETE FROM brokers WHERE node_id=%d;"
                      "DELETE FROM endpoints WHERE node_id=%d;",
                      *id, *id);
    for (int i = 0; i < 2 && s->gone.list.count > s->fresh.list.count; i++)
        buffer_printf(&sql,
                      "UPDATE %s SET value='%zu' WHERE name='min.insync.replicas'"
                      " AND CAST(value AS INTEGER)>%zu;",
                      i == 0 ? "configs" : "resource_configs", s->all.list.count,
                      s->all.list.count);
    buffer_append(&sql, "COMMIT", sizeof("COMMIT"));
    bool ok = sqlite3_exec(db, (const char *)sql.data, nullptr, nullptr, nullptr) == SQLITE_OK;
    buffer_deinit(&sql);
    return ok;
}

int point_brokers_replace(const char *path, struct point_file *file, const int32_t *ids,
                          size_t count)
{
    struct succession s = {0};
    struct ids former = {{.items = file->brokers.items, .count = file->brokers.count}};
    sqlite3 *db = nullptr;
    FOR_EACH (id, ids, count) {
        if (!has(&former, *id))
            vec_push(&s.fresh.list, *id);
        vec_push(&s.all.list, *id);
    }
    FOR_EACH (id, former.list.items, former.list.count)
        if (!has(&s.all, *id))
            vec_push(&s.gone.list, *id);
    bool ok = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, nullptr) == SQLITE_OK &&
              sqlite3_exec(db, "BEGIN", nullptr, nullptr, nullptr) == SQLITE_OK &&
              logs_place(db, &s, file) && brokers_write(db, &s);
    if (!ok)
        snprintf(file->reason, POINT_REASON_SIZE, "the metadata's copy: %s", sqlite3_errmsg(db));
    sqlite3_close(db);
    vec_clear(&file->brokers);
    FOR_EACH (id, ids, count)
        vec_push(&file->brokers, *id);
    vec_deinit(&s.all.list);
    vec_deinit(&s.fresh.list);
    vec_deinit(&s.gone.list);
    return ok ? 0 : -EIO;
}
