/* What is true of a share group between two events. ../group_checks.h says when it is checked. */
#include "coord/groups/share/group_share.h"

/* The members are sorted. One that has the assignment's epoch has its target. */
static bool members_hold(const struct group_share *g)
{
    for (size_t i = 0; i < g->members.count; i++) {
        const struct group_share_member *m = &g->members.items[i];
        if (m->epoch <= 0 || (i > 0 && slice_compare(m[-1].id, m->id) >= 0))
            return false;
        if (m->epoch == g->assignment_epoch && !partition_set_equal(&m->assigned, &m->target))
            return false;
    }
    return true;
}

/* Clients join with epoch 0 and leave with -1, so neither is given out. Epochs begin again
 * after the largest, so they have no order. */
bool group_share_invariant(const struct group_share *g, enum group_depth depth)
{
    return g->epoch > 0 && g->assignment_epoch > 0 &&
           (g->members.count > 0 || g->awaited.count == 0) &&
           (depth == GROUP_FIELDS || members_hold(g));
}
