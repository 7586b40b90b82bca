/*
 * The rules at the head of isr.c, as statements about a leader's state. They use none of the
 * functions that decide, so that a fault there shows here. Like a move of the high watermark, the
 * check looks at each replica.
 *
 * A follower may report less than before, and the metadata may name any ISR. So the check goes by
 * the most that a follower has confirmed, and only for what the leader has committed since the last
 * image.
 */
#include "replication/partition/partition_internal.h"

/* Whether a replica has had all records below `offset` on its disk. The leader waits for no node
 * that is not a replica. */
static bool has_confirmed(const struct partition *p, int32_t node_id, int64_t offset)
{
    if (node_id == p->node_id)
        return partition_durable_end_offset(p) >= offset || log_is_failed(p->log);
    FOR_EACH (f, p->followers, p->state.replicas_count)
        if (f->node_id == node_id)
            return f->confirmed_offset >= offset;
    return true;
}

static bool all_have_watermark(const struct partition *p, const int32_t *nodes, int count)
{
    FOR_EACH (node_id, nodes, count)
        if (!has_confirmed(p, *node_id, p->high_watermark))
            return false;
    return true;
}

/* The high watermark waits for the leader's disk and for the maximal ISR, and stands still below
 * min.insync.replicas. */
static bool watermark_holds(const struct partition *p)
{
    if (p->high_watermark <= p->given_watermark)
        return true;
    return !partition_is_under_min_isr(p) && has_confirmed(p, p->node_id, p->high_watermark) &&
           all_have_watermark(p, p->state.isr, p->state.isr_count) &&
           (!p->proposed || all_have_watermark(p, p->proposal.isr, p->proposal.isr_count));
}

/* A follower that joins is named with its broker epoch. While the high watermark is below the start
 * of the leader's epoch, it has reached that start. */
static bool may_join(const struct partition *p, int32_t node_id, int64_t broker_epoch)
{
    return p->proposal.expands && broker_epoch >= 0 &&
           (p->high_watermark >= p->epoch_start_offset ||
            has_confirmed(p, node_id, p->epoch_start_offset));
}

/* An unsettled proposal is of the present epochs, and is the last one that was sent. */
static bool proposal_holds(const struct partition *p)
{
    const struct isr_proposal *to = &p->proposal;
    for (int i = 0; i < to->isr_count; i++)
        if (!partition_node_in(p->state.isr, p->state.isr_count, to->isr[i]) &&
            !may_join(p, to->isr[i], to->broker_epochs[i]))
            return false;
    return to->leader_epoch == p->state.leader_epoch &&
           to->partition_epoch == p->state.partition_epoch && to->number == p->proposals_sent;
}

bool isr_invariant(const struct partition *p)
{
    if (p->role != PARTITION_LEADER || p->state.leader != p->node_id)
        return true;
    return watermark_holds(p) && (!p->proposed || proposal_holds(p));
}
