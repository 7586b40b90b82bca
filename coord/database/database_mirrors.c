/* Writes, loads and reads the rows of mirrors. */
#include "coord/database/database_mirrors.h"

#include <errno.h>

#include "coord/database/database_internal.h"

#include "coord/image/image_mirrors.h"

void database_put_mirrored_partition(struct database *s, const struct image_topic *t, int32_t index)
{
    if (t->mirror == nullptr)
        return;
    struct mirror_partition p = topic_mirror_partition(t, index);
    DATABASE_PUT(s, mirrored_partitions, DB_UUID(t->id), DB_INT(index), DB_INT(p.end_offset),
                 DB_INT(p.end_epoch), DB_INT(p.own_epoch), DB_INT(p.cuts), DB_INT(p.lost_offset),
                 DB_INT(p.lost_end_offset), DB_INT(p.held_offset), DB_BLOB(p.commits));
}

void database_put_mirrored(struct database *s, struct uuid id, const struct image_topic *t)
{
    const struct topic_mirror *m = t != nullptr ? t->mirror : nullptr;
    DATABASE_DELETE(s, mirrored_topics, DB_UUID(id));
    DATABASE_DELETE(s, mirrored_partitions, DB_UUID(id));
    if (m != nullptr)
        DATABASE_PUT(s, mirrored_topics, DB_UUID(id), DB_TEXT(m->name), DB_UUID(m->source_id),
                     DB_INT(m->state), DB_TEXT(m->reason), DB_INT(m->changed_ms),
                     DB_INT(m->attempt), DB_INT(m->limit_ms));
}

void database_put_mirror_point(struct database *s, const struct change *c)
{
    if (slice_is_null(c->value))
        DATABASE_DELETE(s, mirror_points, DB_TEXT(c->key));
    else
        DATABASE_PUT(s, mirror_points, DB_TEXT(c->key), DB_BLOB(c->value));
}

/* Each statement reads all offsets, and a failover lowers those of every partition. So changes that
 * follow each other share one statement, which takes them as JSON. Topic names need no escapes. */
const struct change *database_lower_offsets(struct database *s, const struct change *c,
                                            const struct change *end)
{
    struct buffer ends = {0};
    for (; c < end && c->kind == CHANGE_OFFSETS_LOWERED; c++)
        buffer_printf(&ends, "%c[\"" SLICE_FMT "\",%d,%lld]", ends.size == 0 ? '[' : ',',
                      SLICE_ARG(c->topic), c->partition, (long long)c->offset);
    buffer_printf(&ends, "]");
    DATABASE_RUN(s, LOWER_OFFSETS, DB_TEXT(buffer_slice(&ends)));
    buffer_deinit(&ends);
    return c;
}

static void load_partitions(sqlite3 *db, struct image_topic *t, struct arena *arena)
{
    struct topic_mirror *m = t->mirror;
    sqlite3_stmt *st = database_prepare(
        db, "SELECT end_offset, end_epoch, own_epoch, cuts, lost_offset, lost_end_offset, "
            "held_offset, commits FROM mirrored_partitions WHERE topic_id=? ORDER BY partition");
    m->partitions = arena_need(arena, ((size_t)t->partitions_count + 1) * sizeof(*m->partitions));
    database_bind_blob(st, 1, MAP_KEY(t->id));
    while (database_step(db, st)) {
        CHECK(m->partitions_count < t->partitions_count);
        m->partitions[m->partitions_count++] =
            (struct mirror_partition){.end_offset = sqlite3_column_int64(st, 0),
                                      .end_epoch = sqlite3_column_int(st, 1),
                                      .own_epoch = sqlite3_column_int(st, 2),
                                      .cuts = sqlite3_column_int(st, 3) != 0,
                                      .lost_offset = sqlite3_column_int64(st, 4),
                                      .lost_end_offset = sqlite3_column_int64(st, 5),
                                      .held_offset = sqlite3_column_int64(st, 6),
                                      .commits = arena_copy(arena, database_column(st, 7))};
    }
    sqlite3_finalize(st);
}

void database_load_mirrored(struct database *s, struct image_topic *t, struct arena *arena)
{
    sqlite3_stmt *st = s->statements[DATABASE_GET_MIRRORED];
    database_bind_blob(st, 1, MAP_KEY(t->id));
    if (!database_step(s->db, st))
        return;
    t->mirror = arena_need(arena, sizeof(*t->mirror));
    *t->mirror = (struct topic_mirror){.name = arena_copy(arena, database_column(st, 0)),
                                       .source_id = database_column_uuid(st, 1),
                                       .state = (int8_t)sqlite3_column_int(st, 2),
                                       .reason = arena_copy(arena, database_column(st, 3)),
                                       .changed_ms = sqlite3_column_int64(st, 4),
                                       .attempt = sqlite3_column_int64(st, 5),
                                       .limit_ms = sqlite3_column_int64(st, 6)};
    sqlite3_reset(st);
    load_partitions(s->db, t, arena);
}

/* --- Reading, with a connection of its own, because it is rare --- */

static int read_end(sqlite3 *db, sqlite3_stmt *st, int rc)
{
    sqlite3_finalize(st);
    sqlite3_close(db);
    return rc == SQLITE_DONE || rc == SQLITE_ROW ? 0 : -EIO;
}

int database_read_moment(struct database *s, const struct moment_visitor *v)
{
    static const char SQL[] = "SELECT transactional_id, NULL, NULL, NULL, value FROM transactions"
                              " UNION ALL SELECT group_id, topic, partition, committed_offset,"
                              " metadata FROM group_offsets";
    sqlite3 *db = database_connect(s);
    sqlite3_stmt *st = nullptr;
    int rc = db != nullptr ? sqlite3_prepare_v2(db, SQL, -1, &st, nullptr) : SQLITE_ERROR;
    while (st != nullptr && (rc = sqlite3_step(st)) == SQLITE_ROW) {
        struct committed_offset o = {.topic = database_column(st, 1),
                                     .partition = sqlite3_column_int(st, 2),
                                     .offset = sqlite3_column_int64(st, 3),
                                     .metadata = database_column(st, 4)};
        if (slice_is_null(o.topic))
            v->txn(v->arg, database_column(st, 0), o.metadata);
        else
            v->offset(v->arg, database_column(st, 0), &o);
    }
    return read_end(db, st, rc);
}

int database_read_mirror_point(struct database *s, struct slice mirror, struct arena *arena,
                               struct slice *value)
{
    sqlite3 *db = database_connect(s);
    sqlite3_stmt *st = nullptr;
    int rc = db == nullptr
                 ? SQLITE_ERROR
                 : sqlite3_prepare_v2(db, "SELECT value FROM mirror_points WHERE mirror=?", -1, &st,
                                      nullptr);
    *value = SLICE_NULL;
    if (st != nullptr) {
        database_bind_text(st, 1, mirror);
        rc = sqlite3_step(st);
    }
    if (rc == SQLITE_ROW)
        *value = arena_copy(arena, database_column(st, 0));
    return read_end(db, st, rc);
}
