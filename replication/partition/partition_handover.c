/* Decides when a leader may be replaced. */
#include "replication/partition/partition_handover.h"

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/partition/partition_internal.h"

void handover_restart(struct partition *p, int64_t now_ms)
{
    p->handover = (struct partition_handover){.end_offset = log_end_offset(p->log),
                                              .missing = INT64_MAX,
                                              .began_ms = now_ms,
                                              .progress_ms = now_ms};
}

int64_t handover_missing(const struct partition *p, const struct follower *f)
{
    int64_t end = MIN(p->handover.end_offset, log_end_offset(p->log));
    /* A member of the ISR has what is committed, even if it has not fetched in this epoch. */
    return MAX(end - MAX(f->end_offset, p->high_watermark), (int64_t)0);
}

static bool is_awaited(const struct partition *p, const struct follower *f)
{
    if (f->node_id == p->node_id || MUTANT(MUTANT_HANDOVER_AWAITS_NOBODY))
        return false;
    return p->leaving ? isr_may_lead_next(p, f) : f->node_id == p->state.successor.node_id;
}

static enum handover_verdict judge(struct partition *p, int64_t now_ms)
{
    struct partition_handover *h = &p->handover;
    int64_t missing = 0;
    FOR_EACH (f, p->followers, p->state.replicas_count)
        missing += is_awaited(p, f) ? handover_missing(p, f) : 0;
    if (missing < h->missing)
        h->progress_ms = now_ms;
    h->missing = missing;
    if (missing == 0)
        return HANDOVER_READY;
    bool needed = p->leaving || p->state.successor.needed;
    int64_t stall_ms = needed ? HANDOVER_NEEDED_STALL_MS : HANDOVER_STALL_MS;
    return now_ms - h->progress_ms < stall_ms && now_ms - h->began_ms < HANDOVER_MAX_MS
               ? HANDOVER_WAITS
               : HANDOVER_STALLED;
}

void handover_step(struct partition *p, int64_t now_ms, struct partition_effects *fx)
{
    if (!p->state.successor.named || p->role != PARTITION_LEADER || p->proposed)
        return;
    enum handover_verdict verdict = judge(p, now_ms);
    /* A stop gives up by itself. Its time does not begin anew, so it would say so in each epoch. */
    if (verdict == HANDOVER_WAITS || (verdict == HANDOVER_STALLED && p->leaving))
        return;
    if (verdict == HANDOVER_STALLED)
        LOG_WARN("the next leader has not fetched all in time",
                 "topic=%s partition=%d successor=%d missing=%lld waited_ms=%lld then=\"%s\"",
                 p->topic, p->index, p->state.successor.node_id, (long long)p->handover.missing,
                 (long long)(now_ms - p->handover.began_ms),
                 p->state.successor.needed ? "it leads anyway" : "the handover is called off");
    isr_propose_verdict(p, verdict, now_ms, fx);
}

enum handover_verdict partition_leave(struct partition *p, int64_t now_ms)
{
    if (!p->leaving)
        handover_restart(p, now_ms);
    p->leaving = true;
    return p->role == PARTITION_LEADER ? judge(p, now_ms) : HANDOVER_READY;
}

bool partition_stays(const struct partition *p)
{
    return p->role == PARTITION_LEADER && !handover_runs(p);
}
