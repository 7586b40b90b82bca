/* Which groups a log entry changes. */
#include "coord/database/database_internal.h"

static void producer_groups_add(struct database *s, int64_t producer_id, struct arena *arena,
                                struct group_ids *out)
{
    sqlite3_stmt *st = s->statements[DATABASE_GROUPS_OF_PRODUCER];
    sqlite3_bind_int64(st, 1, producer_id);
    while (database_step(s->db, st))
        vec_push(&out->list, arena_copy(arena, database_column(st, 0)));
}

void database_groups_touched(struct database *s, const struct changes *changes, struct arena *arena,
                             struct group_ids *out)
{
    FOR_EACH (c, changes->list.items, changes->list.count) {
        /* An offset of a transaction counts, because the same entry may commit it. */
        if (c->kind == CHANGE_GROUP || c->kind == CHANGE_GROUP_HEAD || c->kind == CHANGE_OFFSET ||
            c->kind == CHANGE_OFFSET_GONE || c->kind == CHANGE_TXN_OFFSET ||
            c->kind == CHANGE_OFFSETS_LOWERED ||
            (c->kind == CHANGE_OFFSETS_KEPT && !slice_is_null(c->topic)))
            vec_push(&out->list, c->key);
        else if (c->kind == CHANGE_TXN_OFFSETS_END)
            producer_groups_add(s, c->number, arena, out);
    }
}
