/* See replica_state.h. */
#include "replication/replicas/replicas_internal.h"

#define TO(state) (1u << REPLICA_##state)

static const unsigned MOVES[] = {
    [REPLICA_CLOSED] = TO(ONLINE) | TO(MISSING) | TO(FAILED) | TO(DAMAGED) | TO(LOST) | TO(REMOVED),
    [REPLICA_MISSING] = TO(ONLINE) | TO(FAILED) | TO(DAMAGED) | TO(REMOVED),
    [REPLICA_ONLINE] =
        TO(FAILING) | TO(REPLACING) | TO(CLOSED) | TO(FAILED) | TO(DAMAGED) | TO(REMOVED),
    [REPLICA_FAILING] = TO(REPLACING) | TO(CLOSED) | TO(FAILED) | TO(DAMAGED) | TO(REMOVED),
    [REPLICA_REPLACING] = TO(DAMAGED) | TO(REMOVED),
    [REPLICA_FAILED] = TO(REMOVED),
    [REPLICA_DAMAGED] = TO(CLOSED) | TO(REMOVED),
    [REPLICA_LOST] = TO(CLOSED) | TO(REMOVED),
    [REPLICA_REMOVED] = TO(RETIRED),
    [REPLICA_RETIRED] = 0,
};

bool replica_awaits_opening(const struct replica_entry *e)
{
    return e->state == REPLICA_CLOSED || e->state == REPLICA_MISSING;
}

bool replica_is_damaged(const struct replica_entry *e)
{
    return e->state == REPLICA_DAMAGED || e->state == REPLICA_LOST ||
           e->repair.stage != REPAIR_NONE;
}

bool replica_invariant(const struct replica_entry *e)
{
    if (state_is_removed(e->state))
        return e->base.partition == nullptr;
    if (e->base.partition == nullptr &&
        e->loan.hidden == nullptr) /* a flush would use the closed log */
        return !state_is_open(e->state) && (e->flush == FLUSH_IDLE || e->flush == FLUSH_PAUSED);
    return state_is_open(e->state) && e->unsynced.count == 0 &&
           (e->state != REPLICA_REPLACING || e->repair.stage == REPAIR_HOPELESS);
}

void replica_enter(struct replica_entry *e, enum replica_state to)
{
    /* It was removed while its borrower waited. loan_end() takes away the log, if there is one. */
    if (e->state == REPLICA_REMOVED && e->loan.has_hidden)
        return;
    CHECK(MOVES[e->state] & 1u << to);
    e->state = to;
    CHECK(replica_invariant(e));
}
