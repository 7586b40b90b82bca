/*
 * Writes committed offsets, which are most of what a busy cluster stores. Finding a row costs more
 * than changing it. So one UPDATE walks over the rows of neighbouring partitions, and takes their
 * values from the changes through functions of its own.
 */
#include <stdlib.h>

#include "coord/database/database_internal.h"

constexpr int STEP_MAX = 8; /* passing over more rows costs as much as finding one */

/* NULL: this row is passed over. */
static const struct change *change_of(sqlite3_context *call, sqlite3_value *partition)
{
    struct database_range *r = sqlite3_user_data(call);
    int32_t wanted = sqlite3_value_int(partition);
    while (r->at > 0 && r->rows[r->at]->partition > wanted)
        r->at--;
    while (r->at + 1 < r->count && r->rows[r->at]->partition < wanted)
        r->at++;
    return r->rows[r->at]->partition == wanted ? r->rows[r->at] : nullptr;
}

static void new_offset(sqlite3_context *call, int count, sqlite3_value **partition)
{
    (void)count;
    const struct change *c = change_of(call, *partition);
    if (c != nullptr)
        sqlite3_result_int64(call, c->offset);
    else
        sqlite3_result_null(call);
}

static void new_epoch(sqlite3_context *call, int count, sqlite3_value **partition)
{
    (void)count;
    sqlite3_result_int(call, change_of(call, *partition)->leader_epoch);
}

void database_offsets_open(struct database *s)
{
    int flags = SQLITE_UTF8 | SQLITE_DIRECTONLY;
    if (sqlite3_create_function(s->db, "new_offset", 1, flags, &s->range, new_offset, nullptr,
                                nullptr) != SQLITE_OK ||
        sqlite3_create_function(s->db, "new_epoch", 1, flags, &s->range, new_epoch, nullptr,
                                nullptr) != SQLITE_OK)
        database_fail(s->db, "adding functions");
}

/* Whether the second change can share an UPDATE with the first, as its next row. */
static bool continues(const struct change *a, const struct change *b)
{
    return b->partition > a->partition && (int64_t)b->partition - a->partition <= STEP_MAX &&
           a->commit_time_ms == b->commit_time_ms && a->expire_time_ms == b->expire_time_ms &&
           slice_same(a->value, b->value);
}

static void range_put(struct database *s, const struct change **range, int count)
{
    const struct change *c = range[0];
    if (count > 1) {
        s->range = (struct database_range){.rows = range, .count = count};
        DATABASE_RUN(s, UPDATE_OFFSETS, DB_TEXT(c->value), DB_INT(c->commit_time_ms),
                     DB_INT(c->expire_time_ms), OFFSET_KEY(c), DB_INT(range[count - 1]->partition));
        if (sqlite3_changes(s->db) == count)
            return;
    }
    FOR_EACH (one, range, count)
        DATABASE_PUT(s, group_offsets, OFFSET_ROW(*one));
}

/* Commits of one partition keep their order. */
static int by_partition(const void *first, const void *second)
{
    const struct change *a = *(const struct change *const *)first;
    const struct change *b = *(const struct change *const *)second;
    return a->partition != b->partition ? (a->partition > b->partition ? 1 : -1)
                                        : (a > b) - (a < b);
}

static bool has_pending(struct database *s, struct slice group)
{
    sqlite3_stmt *st = s->statements[DATABASE_HAS_PENDING_OFFSETS];
    database_bind_text(st, 1, group);
    bool found = database_step(s->db, st);
    if (found)
        sqlite3_reset(st);
    return found;
}

const struct change *database_put_offsets(struct database *s, const struct change *first,
                                          const struct change *end)
{
    VEC(const struct change *) rows = {0};
    bool pending = has_pending(s, first->key), sorted = true;
    const struct change *c = first;
    for (; c < end && c->kind == CHANGE_OFFSET && slice_equal(c->key, first->key) &&
           slice_equal(c->topic, first->topic);
         c++) {
        sorted = sorted && (c == first || c[-1].partition < c->partition);
        vec_push(&rows, c);
        if (pending && c->number != 0)
            DATABASE_RUN(s, OUTDATE_PENDING_OFFSET, OFFSET_KEY(c));
    }
    if (!sorted)
        qsort(rows.items, rows.count, sizeof(*rows.items), by_partition);
    for (size_t from = 0, to = 1; to <= rows.count; to++) {
        if (to < rows.count && continues(rows.items[to - 1], rows.items[to]))
            continue;
        range_put(s, rows.items + from, (int)(to - from));
        from = to;
    }
    vec_deinit(&rows);
    return c;
}
