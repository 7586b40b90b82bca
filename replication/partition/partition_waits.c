/* See partition_waits.h. */
#include "replication/partition/partition_waits.h"

#include "replication/log/log_purges.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_tier.h"

bool partition_apply_may_wait(const struct partition *p, const struct partition_state *state)
{
    if (partition_tier_may_start_over(p, state))
        return true;
    if (state->leader_epoch <= p->state.leader_epoch && !p->unready)
        return false;
    return mirror_may_wait(p, state) ||
           (state->leader == p->node_id && log_purges(p->log).end_offset > log_end_offset(p->log));
}
