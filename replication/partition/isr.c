/*
 * The high watermark, and the leader's proposals to shrink or expand the in-sync replicas (ISR).
 *
 * Producers are acknowledged, and consumers may read, up to the high watermark. So this file has to
 * keep one statement true: every replica that a clean election may choose has all records below the
 * watermark on its disk.
 *
 * The usual path. A follower fetches from the end of what it has synced, so its fetch offset is its
 * confirmation. The watermark is the lowest such offset in the ISR. The leader's own flushed end is
 * one of them, because it sends records before it has synced them. What was only sent proves
 * nothing.
 *
 * A follower that lags has to leave the ISR, or all writes would wait for it. But the leader cannot
 * decide that alone: it may have been replaced without knowing it, and elections go by the ISR in
 * the metadata. So it proposes, and the controller refuses a proposal of an old epoch.
 *
 * A proposal has no effect until the controller has committed it. Until then, the leader does not
 * know which of the two ISRs is valid. So the high watermark waits for the members of both (the
 * maximal ISR, KIP-497), and every member of the valid one has all records below it.
 *
 * The leader sends the same proposal again, and no other, until it is settled. It is settled when
 * the controller refuses a replica in it, or when a newer partition epoch arrives. A timeout
 * settles nothing. A refusal counts only if it answers the last copy that was sent, because a later
 * copy may be accepted. The controller decides copies in the order in which they were sent.
 *
 * Three more ways in which the statement could become false:
 *
 * - The ISR shrinks to the leader, which commits alone and then loses its disk. So the watermark
 *   stands still below min.insync.replicas, also for acks=1. A replica that leaves such an ISR
 *   misses no committed record, and stays eligible (KIP-966).
 * - A follower joins at the watermark of a new leader, which may be lower than what the former
 *   leader has acknowledged. So it must also have reached the start of the leader's epoch.
 * - A follower restarts with an empty disk while the proposal to add it is on its way. So a
 *   proposal names the broker epoch under which the follower has fetched (KIP-903).
 *
 * isr_invariant.c checks these rules after each change.
 */
#include "proto/base/backoff.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_tier.h"

#include <stdio.h>

bool partition_node_in(const int32_t *nodes, int count, int32_t node_id)
{
    for (int i = 0; i < count; i++) {
        if (nodes[i] == node_id)
            return true;
    }
    return false;
}

static bool in_isr(const struct partition *p, int32_t node_id)
{
    return partition_node_in(p->state.isr, p->state.isr_count, node_id);
}

bool isr_maximal_has(const struct partition *p, int32_t node_id)
{
    if (in_isr(p, node_id))
        return true;
    if (MUTANT(MUTANT_COMMITTED_ISR_ONLY))
        return false;
    return p->proposed && partition_node_in(p->proposal.isr, p->proposal.isr_count, node_id);
}

/* Whether the controller would refuse this replica as a member of the ISR. It is then not proposed,
 * and the high watermark does not wait for it to join. */
static bool is_absent(const struct partition *p, int32_t node_id)
{
    for (int i = 0; i < p->state.replicas_count; i++) {
        if (p->state.replicas[i] == node_id)
            return (p->state.absent >> i & 1) != 0;
    }
    return false;
}

bool isr_may_lead_next(const struct partition *p, const struct follower *f)
{
    bool may_be_eligible = partition_is_under_min_isr(p) && f->end_offset >= p->high_watermark;
    return isr_maximal_has(p, f->node_id) || (may_be_eligible && !is_absent(p, f->node_id));
}

static void follower_init(struct follower *f, int32_t node_id)
{
    *f = (struct follower){.node_id = node_id,
                           .broker_epoch = -1,
                           .end_offset = -1,
                           .log_start_offset = -1,
                           .caught_up_ms = FOLLOWER_NEVER,
                           .fetch_ms = FOLLOWER_NEVER,
                           .fetch_leader_end = INT64_MAX};
}

void isr_reset(struct partition *p, int64_t now_ms)
{
    p->proposed = false;
    for (int i = 0; i < p->state.replicas_count; i++) {
        struct follower *f = &p->followers[i];
        follower_init(f, p->state.replicas[i]);
        /* Members of the ISR get the full lag time to fetch from their new leader. */
        if (in_isr(p, f->node_id))
            f->caught_up_ms = now_ms;
    }
}

void isr_update(struct partition *p, const struct partition_state *before)
{
    struct follower old[REPLICAS_MAX];
    memcpy(old, p->followers, sizeof(old));
    p->proposed = false;
    for (int i = 0; i < p->state.replicas_count; i++) {
        struct follower *f = &p->followers[i];
        int32_t node_id = p->state.replicas[i];
        follower_init(f, node_id);
        for (int k = 0; k < before->replicas_count; k++) {
            if (old[k].node_id == node_id)
                *f = old[k];
        }
        if (in_isr(p, node_id))
            f->refusals = 0;
        /* A follower that left the ISR does not hold the high watermark back any more, until it
         * has caught up again. */
        if (partition_node_in(before->isr, before->isr_count, node_id) && !in_isr(p, node_id)) {
            f->caught_up_ms = FOLLOWER_NEVER;
            f->fetch_ms = FOLLOWER_NEVER;
            f->fetch_leader_end = INT64_MAX;
        }
    }
}

struct follower *isr_find_follower(struct partition *p, int32_t node_id)
{
    for (int i = 0; i < p->state.replicas_count; i++) {
        if (p->followers[i].node_id == node_id)
            return &p->followers[i];
    }
    return nullptr;
}

bool isr_lacks_start(const struct partition *p, const struct follower *f)
{
    return f->late_start > 0 && f->log_start_offset > partition_start_offset(p);
}

bool isr_must_start_over(const struct partition *p, const struct follower *f)
{
    return isr_lacks_start(p, f) && !isr_maximal_has(p, f->node_id) &&
           !partition_is_under_min_isr(p);
}

/* As in Apache Kafka, a follower was caught up at the time of this fetch if it asks for the
 * leader's end offset. If it asks for what was the end offset at its previous fetch, it was caught
 * up at that time. In a stream, several fetches come while that offset is on its way. It is then
 * kept, or a follower under a steady load would never count as caught up. */
void isr_note_fetch(struct partition *p, struct follower *f, const struct follower_fetch *fetch,
                    int64_t now_ms)
{
    int64_t leader_end = log_end_offset(p->log), offset = fetch->fetch_offset;
    if (offset >= leader_end)
        f->caught_up_ms = MAX(f->caught_up_ms, now_ms);
    else if (offset >= f->fetch_leader_end)
        f->caught_up_ms = MAX(f->caught_up_ms, f->leader_end_ms);
    if (offset > f->end_offset)
        f->pace_ms = f->fetch_ms != FOLLOWER_NEVER ? now_ms - f->fetch_ms : 0;
    f->end_offset = MUTANT(MUTANT_SENT_COUNTS) ? MAX(offset, fetch->sent_offset) : offset;
    f->confirmed_offset = MAX(f->confirmed_offset, offset);
    f->fetch_ms = now_ms;
    if (offset >= f->fetch_leader_end || fetch->sent_offset < f->fetch_leader_end) {
        f->fetch_leader_end = leader_end;
        f->leader_end_ms = now_ms;
    }
}

void partition_follower_stayed(struct partition *p, int32_t replica, int64_t offset,
                               int64_t fetch_ms)
{
    struct follower *f = p->role == PARTITION_LEADER ? isr_find_follower(p, replica) : nullptr;
    if (f == nullptr || !in_isr(p, replica) || f->end_offset != offset)
        return;
    f->caught_up_ms = MAX(f->caught_up_ms, fetch_ms);
    f->fetch_ms = MAX(f->fetch_ms, fetch_ms);
}

static bool is_caught_up(const struct partition *p, const struct follower *f, int64_t now_ms)
{
    return f->caught_up_ms != FOLLOWER_NEVER &&
           now_ms - f->caught_up_ms <= p->config.replica_lag_time_max_ms;
}

/* Whether the high watermark waits for a follower that is outside the ISR but caught up. A follower
 * flushes before it fetches again. Without this wait, the high watermark might always be ahead of
 * it. */
static bool is_joining(const struct partition *p, const struct follower *f, int64_t now_ms)
{
    return is_caught_up(p, f, now_ms) && now_ms - f->caught_up_ms <= ISR_JOINING_LAG_MS &&
           now_ms - f->fetch_ms <= isr_joining_ms(f) && !is_absent(p, f->node_id);
}

void isr_advance_watermark(struct partition *p, int64_t now_ms, struct partition_effects *fx)
{
    if (partition_is_under_min_isr(p) && !MUTANT(MUTANT_MIN_ISR_AT_APPEND_ONLY))
        return;

    int64_t end = partition_durable_end_offset(p);
    for (int i = 0; i < p->state.replicas_count; i++) {
        const struct follower *f = &p->followers[i];
        if (f->node_id == p->node_id)
            continue;
        if (isr_maximal_has(p, f->node_id) || is_joining(p, f, now_ms))
            end = MIN(end, f->end_offset);
    }
    partition_raise_watermark(p, end, fx);
}

/* The change that replaces a leader may also shrink the ISR, and that counts like any other shrink.
 * So a leader that goes for its slow disk acknowledges what the others have confirmed. Otherwise it
 * would learn that as a follower, after its own flush, and its producers would wait for that disk.
 * If it has missed a change, a member may have lost its disk since it confirmed. */
void isr_advance_at_end(struct partition *p, const struct partition_state *next,
                        struct partition_effects *fx)
{
    if (next->leader < 0 || next->partition_epoch != p->state.partition_epoch + 1 ||
        next->isr_count < MIN(p->config.min_insync_replicas, p->state.replicas_count))
        return;
    int64_t end = log_end_offset(p->log);
    FOR_EACH (member, next->isr, next->isr_count) {
        if (!in_isr(p, *member))
            return;
        end = MIN(end, *member == p->node_id ? partition_durable_end_offset(p)
                                             : isr_find_follower(p, *member)->end_offset);
    }
    partition_raise_watermark(p, end, fx);
}

bool partition_is_replicated(const struct partition *p)
{
    if (p->role != PARTITION_LEADER)
        return true;
    int64_t end = log_end_offset(p->log);
    for (int i = 0; i < p->state.replicas_count; i++) {
        const struct follower *f = &p->followers[i];
        if (f->node_id != p->node_id && f->end_offset < end &&
            partition_node_in(p->state.isr, p->state.isr_count, f->node_id))
            return false;
    }
    return true;
}

/* Whether a member lacks the beginning of the log, and writes can go on without it. */
static bool is_dispensable(const struct partition *p, const struct follower *f)
{
    return isr_lacks_start(p, f) && in_isr(p, f->node_id) && !partition_is_under_min_isr(p) &&
           !partition_is_at_min_isr(p);
}

bool partition_is_settled(const struct partition *p, int64_t now_ms)
{
    if (p->role != PARTITION_LEADER)
        return true;
    for (int i = 0; i < p->state.replicas_count; i++) {
        const struct follower *f = &p->followers[i];
        if (!in_isr(p, f->node_id) && now_ms - f->fetch_ms <= isr_joining_ms(f))
            return false;
        if (is_dispensable(p, f))
            return false;
    }
    return !p->proposed && !p->state.successor.named && partition_is_replicated(p);
}

static void log_isr(const struct partition *p, const char *event, const struct isr_proposal *to)
{
    char from_text[REPLICAS_MAX * 12] = "", to_text[REPLICAS_MAX * 12] = "";
    for (int i = 0, at = 0; i < p->state.isr_count; i++)
        at += snprintf(from_text + at, sizeof(from_text) - (size_t)at, "%s%d", i ? "," : "",
                       p->state.isr[i]);
    for (int i = 0, at = 0; i < to->isr_count; i++)
        at +=
            snprintf(to_text + at, sizeof(to_text) - (size_t)at, "%s%d", i ? "," : "", to->isr[i]);
    LOG_INFO(event, "topic=%s partition=%d isr=%s to=%s leader_epoch=%d partition_epoch=%d",
             p->topic, p->index, from_text, to_text, to->leader_epoch, to->partition_epoch);
}

static void proposal_init(struct partition *p)
{
    p->proposal = (struct isr_proposal){.topic_id = p->topic_id,
                                        .partition = p->index,
                                        .leader_epoch = p->state.leader_epoch,
                                        .partition_epoch = p->state.partition_epoch};
    p->refusals = 0;
}

static void proposal_add(struct partition *p, int32_t node_id)
{
    const struct follower *f = isr_find_follower(p, node_id);
    int i = p->proposal.isr_count++;
    bool known = f != nullptr && node_id != p->node_id && !MUTANT(MUTANT_BROKER_EPOCH_IGNORED);
    p->proposal.isr[i] = node_id;
    p->proposal.broker_epochs[i] = known ? f->broker_epoch : -1;
}

static void proposal_send(struct partition *p, int64_t now_ms, struct partition_effects *fx)
{
    p->proposed = true;
    p->proposal.number = ++p->proposals_sent;
    /* For the case that no answer comes. */
    p->proposal_retry_ms = now_ms + 4 * ISR_PROPOSAL_RETRY_MS;
    fx->propose = true;
    fx->proposal = p->proposal;
}

/* Whether the follower's broker epoch is known. A follower learns its own epoch a moment after it
 * starts. Without the epoch, the controller could not refuse a follower whose disk was replaced
 * meanwhile. */
static bool is_identified(const struct follower *f)
{
    return f->broker_epoch >= 0 || MUTANT(MUTANT_BROKER_EPOCH_IGNORED);
}

/* A follower may return to the ISR when it has everything below the high watermark (KIP-320). A new
 * leader's high watermark may be too low until it has reached the start of the leader's epoch. So
 * the follower must have reached that offset as well. */
static bool is_in_sync(const struct partition *p, const struct follower *f)
{
    if (f->end_offset < 0 || f->end_offset < p->high_watermark)
        return false;
    /* It must not show deleted records if it becomes the next leader. */
    if (f->log_start_offset < partition_start_offset(p))
        return false;
    if (isr_must_start_over(p, f))
        return false;
    /* The leader may have ended its wait already, and any member may lead next. */
    if (p->leaving && handover_missing(p, f) > 0)
        return false;
    return MUTANT(MUTANT_EXPAND_BELOW_EPOCH) || f->end_offset >= p->epoch_start_offset;
}

void isr_expand(struct partition *p, const struct follower *f, int64_t now_ms,
                struct partition_effects *fx)
{
    if (p->proposed || in_isr(p, f->node_id) || !is_in_sync(p, f) || !is_identified(f) ||
        is_absent(p, f->node_id) || now_ms < MAX(p->proposal_retry_ms, f->refused_until_ms))
        return;
    proposal_init(p);
    for (int i = 0; i < p->state.isr_count; i++)
        proposal_add(p, p->state.isr[i]);
    proposal_add(p, f->node_id);
    p->proposal.expands = true;
    log_isr(p, "isr expansion proposed", &p->proposal);
    proposal_send(p, now_ms, fx);
}

void isr_shrink(struct partition *p, int64_t now_ms, struct partition_effects *fx)
{
    if (p->proposed || now_ms < p->proposal_retry_ms)
        return;
    proposal_init(p);
    for (int i = 0; i < p->state.isr_count; i++) {
        const struct follower *f = isr_find_follower(p, p->state.isr[i]);
        /* One at a time, so that the ISR stays large enough. */
        if (f != nullptr && p->proposal.isr_count == i && is_dispensable(p, f))
            continue;
        if (p->state.isr[i] == p->node_id || f == nullptr || is_caught_up(p, f, now_ms) ||
            f->end_offset == log_end_offset(p->log))
            proposal_add(p, p->state.isr[i]);
    }
    if (p->proposal.isr_count == p->state.isr_count)
        return;
    log_isr(p, "isr shrink proposed", &p->proposal);
    proposal_send(p, now_ms, fx);
}

void isr_propose_verdict(struct partition *p, enum handover_verdict verdict, int64_t now_ms,
                         struct partition_effects *fx)
{
    proposal_init(p);
    for (int i = 0; i < p->state.isr_count; i++)
        proposal_add(p, p->state.isr[i]);
    p->proposal.verdict = verdict;
    proposal_send(p, now_ms, fx);
}

void isr_retry(struct partition *p, int64_t now_ms, struct partition_effects *fx)
{
    if (p->proposed && now_ms >= p->proposal_retry_ms)
        proposal_send(p, now_ms, fx);
}

void partition_proposal_failed(struct partition *p, const struct isr_proposal *proposal,
                               enum error_code err, int64_t now_ms)
{
    if (!p->proposed ||
        (proposal->number != p->proposal.number && !MUTANT(MUTANT_ANY_REFUSAL_SETTLES)))
        return;
    LOG_INFO("isr proposal refused", "topic=%s partition=%d error=%s", p->topic, p->index,
             error_name(err));
    p->refusals += err != ERR_REQUEST_TIMED_OUT;
    p->proposal_retry_ms =
        now_ms + backoff_ms(ISR_PROPOSAL_RETRY_MS, ISR_PROPOSAL_RETRY_MAX_MS, MAX(p->refusals, 1));
    if (err != ERR_INELIGIBLE_REPLICA)
        return; /* maybe it was accepted, so it stays in the maximal ISR until that is known */

    p->proposed = false;
    for (int i = 0; i < p->proposal.isr_count; i++) {
        struct follower *f = isr_find_follower(p, p->proposal.isr[i]);
        if (f == nullptr || in_isr(p, f->node_id))
            continue;
        /* It is fenced, so the high watermark does not wait for it. */
        f->caught_up_ms = FOLLOWER_NEVER;
        f->refused_until_ms =
            now_ms + backoff_ms(ISR_PROPOSAL_RETRY_MS, ISR_PROPOSAL_RETRY_MAX_MS, ++f->refusals);
    }
}
