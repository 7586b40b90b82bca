/* What is true of a classic group between two events. ../group_checks.h says when it is checked. */
#include "coord/groups/classic/group_internal.h"

static bool state_holds(const struct group_classic *g)
{
    if (g->assignment_number != 0 && g->state != GROUP_COMPLETING_REBALANCE)
        return false;
    if (g->state == GROUP_EMPTY)
        return g->members_count == 0;
    if (g->state == GROUP_PREPARING_REBALANCE) /* or it might never end */
        return g->join_deadline_ms != GROUP_NEVER;
    /* A generation has a leader, or a rebalance is due. */
    return g->shrunk || group_member_find(g, g->leader) != nullptr;
}

/* A request waits only for something that will come: the end of the joining, a write, or the
 * leader's assignment. */
static bool member_holds(const struct group_classic *g, const struct group_member *m)
{
    if (m->join_token != nullptr && g->state != GROUP_PREPARING_REBALANCE && m->rejoin_number == 0)
        return false;
    if (m->sync_token != nullptr && g->state != GROUP_COMPLETING_REBALANCE)
        return false;
    return group_member_find(g, m->id) == m &&
           (slice_is_null(m->instance_id) || group_member_find_instance(g, m->instance_id) == m);
}

static bool members_hold(const struct group_classic *g)
{
    int32_t members = 0, joined = 0;
    size_t instances = 0;
    LIST_FOR_EACH (m, &g->members, struct group_member, link) {
        if (!member_holds(g, m))
            return false;
        members++;
        joined += m->join_token != nullptr;
        instances += !slice_is_null(m->instance_id);
    }
    return members == g->members_count && joined == g->joined_count &&
           instances == g->by_instance_id.count;
}

bool group_classic_invariant(const struct group_classic *g, enum group_depth depth)
{
    bool counts_fit = (size_t)g->members_count == g->by_id.count && g->joined_count >= 0 &&
                      g->joined_count <= g->members_count;
    return counts_fit && state_holds(g) && (depth == GROUP_FIELDS || members_hold(g));
}

void group_classic_changed(const struct group_classic *g)
{
    CHECK(g->is_unchecked || group_classic_invariant(g, group_depth_for(g->by_id.count)));
}
