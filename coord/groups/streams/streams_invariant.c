/*
 * What is true of a streams group between two events. ../group_checks.h says when it is checked.
 *
 * That a process never has a task twice is not part of it. A member can break that rule by naming
 * another process id.
 */
#include "coord/groups/streams/streams_internal.h"

static void push_active(struct partition_set *to, const struct partition_set *tasks)
{
    FOR_EACH (task, tasks->items, tasks->count)
        if (task_role(task) == TASK_ACTIVE)
            vec_push(to, *task);
}

/* No active task belongs to two members, and no member is ahead of the assignment. */
static bool members_hold(const struct streams_group *g)
{
    struct partition_set active = {0};
    bool holds = true;
    MAP_FOR_EACH (entry, &g->members) {
        const struct streams_member *m = entry->value;
        holds = holds && slice_equal(entry->key, m->id) && m->epoch <= g->assignment_epoch;
        push_active(&active, &m->assigned);
        push_active(&active, &m->revoking);
    }
    size_t count = active.count;
    partition_set_sort(&active); /* removes duplicates */
    holds = holds && active.count == count;
    partition_set_deinit(&active);
    return holds;
}

bool streams_group_invariant(const struct streams_group *g, enum group_depth depth)
{
    if (g->members.count == 0) /* the next member must find nothing left to do */
        return g->assignment_epoch == g->epoch && slice_is_null(g->stopper) &&
               g->delay_end_ms == GROUP_NEVER;
    return g->topology != nullptr && g->assignment_epoch <= g->epoch &&
           (depth == GROUP_FIELDS || members_hold(g));
}
