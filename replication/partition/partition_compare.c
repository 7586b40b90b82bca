/* See partition_compare.h. */
#include "replication/partition/partition_compare.h"

#include "proto/records.h"
#include "replication/log/log_parts.h"
#include "replication/partition/cut.h"
#include "replication/partition/partition_internal.h"

/* A mirror takes no higher offset from its source. */
constexpr int64_t BEYOND_ALL_LOGS = INT64_MAX / 4 * 3;

/* The first transaction of step 2 that begins at or after `offset`; INT64_MAX: there is none. */
static int64_t next_open(const struct partition *p, int64_t offset)
{
    const struct producers *ps = log_producers(p->log);
    if (!p->config.log.compact_enabled ||
        !(mirror_compares_batches(p) || p->config.unclean_elections))
        return INT64_MAX;
    FOR_EACH (txn, ps->txns.items, (ptrdiff_t)ps->txns.count)
        if (txn->last_offset < 0 && txn->first_offset >= offset)
            return txn->first_offset;
    return INT64_MAX;
}

static int64_t next_offset(const struct partition *p)
{
    int64_t offset = MAX(p->compare.offset, log_start_offset(p->log));
    return MIN(next_open(p, offset), mirror_next_batch(p, offset));
}

void partition_compare_begin(struct partition *p)
{
    p->compare = (struct partition_compare){COMPARE_DONE, .batches_offset = p->high_watermark - 1};
    if (partition_is_mirrored(p) || next_offset(p) < log_end_offset(p->log))
        p->compare.step = COMPARE_EPOCHS;
}

/* The cut may have opened transactions again, or removed all records of this cluster. */
void partition_compare_after_cut(struct partition *p)
{
    struct partition_compare *c = &p->compare;
    int64_t end = log_end_offset(p->log);
    c->batches_offset = MIN(MAX(c->batches_offset, c->offset), end - 1);
    c->offset = 0;
    if (c->step == COMPARE_DONE && p->role == PARTITION_FOLLOWER && next_offset(p) < end)
        c->step = COMPARE_EPOCHS;
}

bool partition_compare_position(const struct partition *p, int64_t *fetch_offset,
                                int32_t *last_fetched_epoch)
{
    int64_t offset = next_offset(p);
    /* Converted records have no epoch, so the leader cannot tell where they end. */
    int32_t latest = log_latest_epoch(p->log, nullptr);
    /* A new replica has nothing to compare, but the refusal tells it the leader's purges. */
    bool is_new = p->compare.step == COMPARE_EPOCHS && p->config.log.compact_enabled &&
                  log_end_offset(p->log) == 0 && latest < 0;
    if (!is_new &&
        (p->compare.step == COMPARE_DONE || offset >= log_end_offset(p->log) || latest < 0))
        return false;
    if (p->compare.step == COMPARE_EPOCHS) {
        *fetch_offset = BEYOND_ALL_LOGS;
        *last_fetched_epoch = latest;
        return true;
    }
    *fetch_offset = offset;
    /* A log that has copied a gap of compaction begins the next epoch at the start of that gap. So
     * equal logs may differ in where an earlier epoch ends, and step 1 has confirmed the last. */
    int32_t epoch = p->config.log.compact_enabled ? latest : log_epoch_at(p->log, offset - 1);
    *last_fetched_epoch = offset > log_start_offset(p->log) ? epoch : -1;
    return true;
}

bool partition_is_comparing(const struct partition *p)
{
    return partition_compare_position(p, &(int64_t){0}, &(int32_t){0});
}

/* --- Batches --- */

struct walk {
    const struct partition *p;
    int64_t offset;           /* this log was seen up to here */
    struct slice rest, batch; /* of the leader */
    struct batch_header theirs;
    int64_t end_offset; /* of the leader's batches so far */
    bool differs;
    struct cut cut; /* where and why the logs differ */
};

static bool walk_on(struct walk *w)
{
    if (batch_next(&w->rest, &w->batch, &w->theirs) <= 0 || w->theirs.last_offset_delta < 0 ||
        w->theirs.base_offset < 0 || w->theirs.base_offset >= BEYOND_ALL_LOGS)
        return false;
    w->end_offset = batch_next_offset(&w->theirs);
    return true;
}

bool partition_can_be_spared(const struct partition *p)
{
    const struct partition_state *s = &p->state;
    int others = s->isr_count - partition_node_in(s->isr, s->isr_count, p->node_id);
    bool counts = s->eligible || others < s->isr_count;
    return !counts ||
           (!s->eligible && others >= MIN(p->config.min_insync_replicas, s->replicas_count));
}

/* Returns 1 to stop. */
static int see_own(void *arg, const struct log_found *found)
{
    struct walk *w = arg;
    const struct batch_header *ours = &found->header, *theirs = &w->theirs;
    int64_t from = w->offset;
    int64_t open = partition_can_be_spared(w->p) ? next_open(w->p, from) : INT64_MAX;
    w->offset = batch_next_offset(ours);
    /* Compaction has gone by a marker that is cut if this log lacks the batch, too. */
    while (open >= ours->base_offset && w->end_offset <= ours->base_offset) {
        w->differs = mirror_judge_batch(w->p, from, nullptr, theirs, &w->cut);
        if (w->differs || !walk_on(w))
            return 1;
    }
    bool lacks = theirs->base_offset > batch_last_offset(ours);
    if (open < ours->base_offset || (open == ours->base_offset && lacks)) {
        w->cut = (struct cut){CUT_TXN_COMPACTED, .offset = open};
        w->differs = true;
    } else if (!lacks) {
        w->differs = mirror_judge_batch(w->p, from, ours, theirs, &w->cut);
    }
    return w->differs;
}

enum error_code partition_compare_records(struct partition *p, int64_t offset, struct slice records,
                                          int64_t wall_ms, struct partition_effects *fx)
{
    struct walk w = {p, offset, .rest = records};
    if (!walk_on(&w))
        return ERR_NONE;
    int read_err = log_each_header(p->log, offset, see_own, &w);
    if (read_err < 0)
        return log_read_error(p->log, "compare with the leader", read_err);
    if (!w.differs) {
        p->compare.offset = MAX(p->compare.offset, w.end_offset);
        return ERR_NONE;
    }
    if (!batch_crc_matches(w.batch))
        return ERR_CORRUPT_MESSAGE;
    enum error_code err = follower_cut_back(p, w.cut.reason, w.cut.offset, wall_ms, fx);
    /* The leader has the markers that went with that transaction, and sends them again. */
    if (err == ERR_NONE && w.cut.reason == CUT_TXN_COMPACTED)
        p->compare.step = COMPARE_DONE;
    return err;
}

/* --- Answers --- */

/* What the leader no longer has on its disk cannot be compared. If it refuses for another reason,
 * it will refuse the fetch from the log's end as well, and that answer counts. */
static enum error_code skip_refused(struct partition *p, const struct fetched *answer,
                                    struct partition_effects *fx)
{
    bool tiered = answer->error_code == ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
    bool goes_on = p->compare.step == COMPARE_BATCHES;
    enum error_code err;
    if (goes_on && tiered && mirror_skips_stored(p, next_offset(p), &err, fx))
        return err;
    int64_t start = answer->log_start_offset;
    if (tiered) /* a full answer has no tail */
        start = answer->tail_offset >= 0 ? answer->tail_offset : p->tier.end_offset;
    if (goes_on && start > next_offset(p))
        p->compare.offset = start;
    else
        p->compare.step = COMPARE_DONE;
    return ERR_NONE;
}

bool partition_compare_takes(struct partition *p, const struct fetched *answer, int64_t wall_ms,
                             enum error_code *err, struct partition_effects *fx)
{
    *err = ERR_NONE;
    /* What was to be compared may have been deleted since the fetch. So a refusal may be for
     * another offset than the log's end. If the leader has that end, the next answer tells. */
    if (!partition_is_comparing(p)) {
        int64_t end = log_end_offset(p->log);
        p->compare.step = COMPARE_DONE;
        return answer->error_code == ERR_OFFSET_OUT_OF_RANGE && end >= answer->log_start_offset &&
               end <= answer->high_watermark;
    }
    /* The leader knows none of this log's epochs. Its own log may grow before the next fetch, which
     * would then prove a position that was never compared. So this refusal counts. */
    if (answer->error_code == ERR_OFFSET_OUT_OF_RANGE && p->compare.step == COMPARE_EPOCHS &&
        log_end_offset(p->log) > MAX(answer->log_start_offset, p->tier.end_offset))
        return false;
    if (answer->error_code != ERR_NONE) {
        *err = partition_fetched_cuts(answer) ? skip_refused(p, answer, fx) : answer->error_code;
    } else if (answer->diverging_epoch >= 0) {
        if (answer->diverging_epoch != log_latest_epoch(p->log, nullptr) ||
            answer->diverging_end_offset < log_end_offset(p->log))
            return false;
        p->compare.step = COMPARE_BATCHES;
    } else if (p->compare.step == COMPARE_BATCHES) {
        *err = answer->streamed && answer->from_offset != next_offset(p)
                   ? ERR_OFFSET_NOT_AVAILABLE
                   : partition_compare_records(p, next_offset(p), answer->records, wall_ms, fx);
    }
    return true;
}
