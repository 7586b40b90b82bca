/*
 * Moves one member from its current tasks to its target. First it gives up what is not in its
 * target, and keeps its epoch meanwhile. Then it gets the newest epoch, and those tasks of its
 * target that are free. A standby task that is to become active is kept until then, so that its
 * stores stay open.
 */
#include "coord/groups/streams/streams_internal.h"

bool streams_member_is_reconciled(const struct streams_group *g, const struct streams_member *m)
{
    return m->state == CONSUMER_STABLE && m->epoch == g->assignment_epoch;
}

static bool holds(const struct partition_set *set, enum task_role role,
                  const struct set_partition *task)
{
    return partition_set_find(set, task_key(role, task_subtopology(task)), task->index) != nullptr;
}

static bool has(const struct streams_member *m, enum task_role role,
                const struct set_partition *task)
{
    return holds(&m->assigned, role, task) || holds(&m->revoking, role, task);
}

/* True if `set` has the task, or has it as an active task although it is a standby task. */
static bool covers(const struct partition_set *set, const struct set_partition *task)
{
    return holds(set, task_role(task), task) || holds(set, TASK_ACTIVE, task);
}

bool streams_member_may_have(const struct streams_member *m, const struct partition_set *owned)
{
    FOR_EACH (task, owned->items, owned->count)
        if (!covers(&m->assigned, task))
            return false;
    return true;
}

/* Removes active tasks that another member runs, and tasks that the member's process has. */
static void drop_unreleased(const struct streams_group *g, const struct streams_member *m,
                            struct partition_set *set)
{
    MAP_FOR_EACH (entry, &g->members) {
        const struct streams_member *other = entry->value;
        if (other == m)
            continue;
        bool near = slice_equal(other->process_id, m->process_id);
        size_t count = 0;
        FOR_EACH (task, set->items, set->count) {
            bool taken = (near || task_role(task) == TASK_ACTIVE) && has(other, TASK_ACTIVE, task);
            if (!taken && !(near && has(other, TASK_STANDBY, task)))
                set->items[count++] = *task;
        }
        set->count = count;
    }
}

static bool still_owns(const struct partition_set *owned, const struct partition_set *revoking)
{
    if (owned == nullptr)
        return revoking->count > 0;
    FOR_EACH (task, owned->items, owned->count)
        if (covers(revoking, task))
            return true;
    return false;
}

/* Moves the tasks that are not in the target to `revoking`. */
static void revoke(struct streams_member *m)
{
    vec_clear(&m->revoking);
    FOR_EACH (task, m->assigned.items, m->assigned.count)
        if (!covers(&m->target, task))
            vec_push(&m->revoking, *task);
    partition_set_drop(&m->assigned, &m->revoking);
}

/* Returns true if the member got a task. */
static bool take_free(const struct streams_group *g, struct streams_member *m)
{
    struct partition_set pending = {0}, promoted = {0};
    partition_set_copy(&pending, &m->target);
    partition_set_drop(&pending, &m->assigned);
    size_t wanted = pending.count;
    drop_unreleased(g, m, &pending);
    FOR_EACH (task, pending.items, pending.count) {
        task->epoch = g->assignment_epoch;
        if (task_role(task) == TASK_ACTIVE)
            partition_set_push(&promoted, task_key(TASK_STANDBY, task_subtopology(task)),
                               task->index, 0);
    }
    partition_set_drop(&m->assigned, &promoted);
    partition_set_add(&m->assigned, &pending);
    m->state = pending.count < wanted ? CONSUMER_UNRELEASED : CONSUMER_STABLE;
    bool took = pending.count > 0;
    partition_set_deinit(&pending);
    partition_set_deinit(&promoted);
    return took;
}

/* Notes the inputs of the active tasks in `had` that the member no longer has. */
static void note_given_up(const struct streams_group *g, struct streams_member *m,
                          const struct partition_set *had)
{
    FOR_EACH (task, had->items, had->count) {
        int32_t position = task_subtopology(task);
        if (task_role(task) != TASK_ACTIVE || has(m, TASK_ACTIVE, task) ||
            position >= g->topology->subtopologies_count)
            continue;
        const struct streams_subtopology *s = &g->topology->subtopologies[position];
        FOR_EACH (input, s->inputs, s->inputs_count)
            given_up_add(&m->given_up, (*input)->name, task->index);
    }
}

bool streams_reconcile(struct streams_group *g, struct streams_member *m,
                       const struct partition_set *owned, int64_t now_ms)
{
    if (streams_member_is_reconciled(g, m) || still_owns(owned, &m->revoking))
        return false;
    enum consumer_state state = m->state;
    int32_t epoch = m->epoch;
    struct partition_set had = {0};
    partition_set_copy(&had, &m->assigned);
    partition_set_add(&had, &m->revoking);
    revoke(m);
    bool moved = m->revoking.count > 0;
    if (still_owns(owned, &m->revoking)) {
        m->state = CONSUMER_UNREVOKED;
        m->revoke_deadline_ms = now_ms + m->rebalance_timeout_ms;
    } else {
        partition_set_deinit(&m->revoking);
        m->revoke_deadline_ms = GROUP_NEVER;
        moved |= take_free(g, m);
        m->epoch = g->assignment_epoch;
    }
    note_given_up(g, m, &had);
    partition_set_deinit(&had);
    if (m->epoch != epoch)
        m->previous_epoch = epoch;
    if (moved)
        streams_endpoints_changed(g, m);
    return moved || m->state != state || m->epoch != epoch;
}
