/* See partition_waits.h. */
#include "replication/partition/partition_waits.h"

#include "replication/log/log_purges.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_tier.h"

bool partition_apply_may_wait(const struct partition *p, const struct partition_state *state)
{
    const struct partition_mirroring *m = &state->mirror;
    int64_t purged = log_purges(p->log).end_offset;
    if (partition_tier_may_start_over(p, state))
        return true;
    if (state->leader_epoch <= p->state.leader_epoch && !p->mirror.unready)
        return false;
    if (m->cuts || m->lost_end_offset != 0 || (m->own_epoch > 0 && m->end_epoch >= m->own_epoch))
        return true;
    return state->leader == p->node_id &&
           (p->mirror.cut.kind != NEED_NOTHING || p->mirror.purged_offset > purged ||
            purged > log_end_offset(p->log));
}
