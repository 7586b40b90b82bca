/* Writes, loads and reads the rows of mirrors. */
#include "coord/database/database_mirrors.h"

#include <errno.h>

#include "coord/database/database_internal.h"

#include "coord/image/image_mirrors.h"

static void run(struct database *s, enum database_statement which)
{
    CHECK(!database_step(s->db, s->statements[which]));
}

void database_put_mirrored_partition(struct database *s, const struct image_topic *t, int32_t index)
{
    if (t->mirror == NULL)
        return;
    struct mirror_partition p = topic_mirror_partition(t, index);
    sqlite3_stmt *st = s->statements[DATABASE_PUT_MIRRORED_PARTITION];
    database_bind_blob(st, 1, MAP_KEY(t->id));
    sqlite3_bind_int(st, 2, index);
    sqlite3_bind_int64(st, 3, p.end_offset);
    sqlite3_bind_int(st, 4, p.end_epoch);
    sqlite3_bind_int(st, 5, p.own_epoch);
    sqlite3_bind_int(st, 6, p.cuts);
    sqlite3_bind_int64(st, 7, p.lost_offset);
    sqlite3_bind_int64(st, 8, p.lost_end_offset);
    sqlite3_bind_int64(st, 9, p.held_offset);
    database_bind_blob(st, 10, p.commits);
    run(s, DATABASE_PUT_MIRRORED_PARTITION);
}

void database_put_mirrored(struct database *s, struct uuid id, const struct image_topic *t)
{
    database_bind_blob(s->statements[DATABASE_DELETE_MIRRORED], 1, MAP_KEY(id));
    run(s, DATABASE_DELETE_MIRRORED);
    database_bind_blob(s->statements[DATABASE_DELETE_MIRRORED_PARTITIONS], 1, MAP_KEY(id));
    run(s, DATABASE_DELETE_MIRRORED_PARTITIONS);
    if (t == NULL || t->mirror == NULL)
        return;
    sqlite3_stmt *st = s->statements[DATABASE_PUT_MIRRORED];
    database_bind_blob(st, 1, MAP_KEY(id));
    database_bind_text(st, 2, t->mirror->name);
    database_bind_blob(st, 3, MAP_KEY(t->mirror->source_id));
    sqlite3_bind_int(st, 4, t->mirror->state);
    database_bind_text(st, 5, t->mirror->reason);
    sqlite3_bind_int64(st, 6, t->mirror->changed_ms);
    sqlite3_bind_int64(st, 7, t->mirror->attempt);
    sqlite3_bind_int64(st, 8, t->mirror->limit_ms);
    run(s, DATABASE_PUT_MIRRORED);
}

void database_put_mirror_point(struct database *s, const struct change *c)
{
    enum database_statement which =
        slice_is_null(c->value) ? DATABASE_DELETE_MIRROR_POINT : DATABASE_PUT_MIRROR_POINT;
    database_bind_text(s->statements[which], 1, c->key);
    if (which == DATABASE_PUT_MIRROR_POINT)
        database_bind_blob(s->statements[which], 2, c->value);
    run(s, which);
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
    database_bind_text(s->statements[DATABASE_LOWER_OFFSETS], 1, buffer_slice(&ends));
    run(s, DATABASE_LOWER_OFFSETS);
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
    sqlite3_stmt *st = NULL;
    int rc = db != NULL ? sqlite3_prepare_v2(db, SQL, -1, &st, NULL) : SQLITE_ERROR;
    while (st != NULL && (rc = sqlite3_step(st)) == SQLITE_ROW) {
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
    sqlite3_stmt *st = NULL;
    int rc = db == NULL ? SQLITE_ERROR
                        : sqlite3_prepare_v2(db, "SELECT value FROM mirror_points WHERE mirror=?",
                                             -1, &st, NULL);
    *value = SLICE_NULL;
    if (st != NULL) {
        database_bind_text(st, 1, mirror);
        rc = sqlite3_step(st);
    }
    if (rc == SQLITE_ROW)
        *value = arena_copy(arena, database_column(st, 0));
    return read_end(db, st, rc);
}
