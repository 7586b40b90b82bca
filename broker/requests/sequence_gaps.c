/* Gaps in a sequence that the producer did not cause: see sequence_gaps.h. */
#include "broker/requests/sequence_gaps.h"

static struct gap_grace grace_begin(int64_t now_ms)
{
    return (struct gap_grace){now_ms + GAP_GRACE_MS, GAP_GRACE_REQUESTS};
}

static bool grace_lasts(struct gap_grace grace, int64_t now_ms)
{
    return now_ms < grace.until_ms || grace.requests_left > 0;
}

static bool is_temporary(enum error_code err)
{
    return err == ERR_NOT_LEADER_OR_FOLLOWER || err == ERR_NOT_ENOUGH_REPLICAS ||
           err == ERR_KAFKA_STORAGE_ERROR;
}

void sequence_gaps_request(struct sequence_gaps *g)
{
    g->refusal.requests_left -= g->refusal.requests_left > 0;
    g->change.requests_left -= g->change.requests_left > 0;
}

enum error_code sequence_gaps_answer(struct sequence_gaps *g, enum error_code err,
                                     bool leader_changed, int64_t now_ms)
{
    if (is_temporary(err))
        g->refusal = grace_begin(now_ms);
    if (err != ERR_OUT_OF_ORDER_SEQUENCE_NUMBER)
        return err;
    if (grace_lasts(g->refusal, now_ms))
        return ERR_NOT_LEADER_OR_FOLLOWER;
    if (!leader_changed)
        return err;
    if (now_ms >= g->forget_ms)
        g->change = grace_begin(now_ms);
    g->forget_ms = now_ms + GAP_FORGET_MS;
    return grace_lasts(g->change, now_ms) ? ERR_NOT_LEADER_OR_FOLLOWER : err;
}
