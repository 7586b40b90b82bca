/* What a follower does with its leader's answers: it appends, truncates, or starts over. */
#include "replication/partition/partition.h"

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/records.h"
#include "replication/log/log_internal.h"
#include "replication/log/recovery/log_aside.h"
#include "replication/log/recovery/log_doubt.h"
#include "replication/partition/fetcher.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_purges.h"
#include "replication/partition/partition_tier.h"

bool partition_fetch_position(const struct partition *p, int64_t *fetch_offset,
                              int32_t *last_fetched_epoch, int32_t *leader_epoch)
{
    *fetch_offset = log_end_offset(p->log);
    *last_fetched_epoch = log_latest_epoch(p->log, &(int64_t){0});
    *leader_epoch = p->state.leader_epoch;
    if (p->role != PARTITION_FOLLOWER || p->state.leader < 0)
        return false;
    /* The leader takes a fetch from an offset as proof that everything below it is on disk here. */
    return partition_durable_end_offset(p) >= *fetch_offset || MUTANT(MUTANT_FETCH_BEFORE_FLUSH);
}

bool partition_durable_position(const struct partition *p, struct fetcher_position *out)
{
    bool whole = partition_fetch_position(p, &out->fetch_offset, &out->last_fetched_epoch,
                                          &out->leader_epoch);
    out->end_offset = out->fetch_offset;
    out->log_start_offset = partition_stored_start_offset(p);
    if (!whole) {
        out->fetch_offset = partition_durable_end_offset(p);
        out->last_fetched_epoch = out->fetch_offset > log_start_offset(p->log)
                                      ? log_epoch_at(p->log, out->fetch_offset - 1)
                                      : -1;
    }
    return p->role == PARTITION_FOLLOWER && p->state.leader >= 0;
}

/* Call this before records from `offset` on are removed. If they were committed, the leader has
 * lost them, and this copy may be the last one: it is set aside. */
static enum error_code keep_committed(struct partition *p, int64_t offset, const char *reason)
{
    char aside[FS_PATH_MAX];
    bool copy = p->node_id < 0; /* the copy of a replica that moves to another log folder */
    if (offset >= p->high_watermark || p->config.unclean_elections || copy)
        return ERR_NONE;
    enum error_code err = log_set_aside(p->log, offset, aside);
    if (err == ERR_NONE && aside[0] != '\0')
        LOG_ERROR("the leader lacks committed records, what this follower has of them is set aside",
                  "topic=%s partition=%d leader=%d offset=%lld high_watermark=%lld reason=%s "
                  "kept=%s",
                  p->topic, p->index, p->state.leader, (long long)offset,
                  (long long)p->high_watermark, reason, aside);
    return err;
}

static enum error_code truncate_to(struct partition *p, int64_t offset, int64_t now_ms,
                                   const char *reason, struct partition_effects *fx)
{
    int64_t end = log_end_offset(p->log);
    if (offset < p->high_watermark)
        LOG_WARN("truncating below high watermark",
                 "topic=%s partition=%d offset=%lld high_watermark=%lld reason=%s", p->topic,
                 p->index, (long long)offset, (long long)p->high_watermark, reason);
    else
        LOG_INFO("truncating", "topic=%s partition=%d offset=%lld end=%lld reason=%s", p->topic,
                 p->index, (long long)offset, (long long)end, reason);
    if (MUTANT(MUTANT_KEEP_EPOCHS_AT_END) && offset == end)
        return ERR_NONE;
    enum error_code err = keep_committed(p, offset, reason);
    if (err != ERR_NONE)
        return err;
    fx->cut = true;
    fx->cut_to = offset;
    /* A tiered log keeps the producers' state of the records before it. */
    bool keeps = offset > log_first_base_offset(p->log) || partition_tier_has_records(p);
    err = keeps ? log_truncate(p->log, offset, now_ms) : log_truncate_fully(p->log, offset);
    p->high_watermark = MIN(p->high_watermark, log_end_offset(p->log));
    return err;
}

/* The epochs are removed as well. Otherwise the next fetch would name one of them, and be refused
 * again. */
static enum error_code begin_at(struct partition *p, int64_t offset, int64_t lost_from,
                                const char *reason, struct partition_effects *fx)
{
    LOG_WARN("starting over", "topic=%s partition=%d start=%lld end=%lld at=%lld reason=%s",
             p->topic, p->index, (long long)log_start_offset(p->log),
             (long long)log_end_offset(p->log), (long long)offset, reason);
    enum error_code err = keep_committed(p, lost_from, reason);
    if (err != ERR_NONE)
        return err;
    fx->cut = true;
    fx->cut_to = 0;
    err = log_truncate_fully(p->log, offset);
    if (err == ERR_NONE)
        p->high_watermark = offset;
    return err;
}

enum error_code partition_begin_anew(struct partition *p, int64_t offset, const char *reason,
                                     struct partition_effects *fx)
{
    return begin_at(p, offset, offset, reason, fx);
}

enum error_code partition_start_over(struct partition *p, int64_t offset, const char *reason,
                                     struct partition_effects *fx)
{
    if (!partition_tier_has_records(p))
        return begin_at(p, offset, offset, reason, fx);
    return begin_at(p, MIN(offset, p->tier.start_offset), MAX(offset, p->tier.end_offset), reason,
                    fx);
}

/* The answer says that the leader's `diverging_epoch` ends at `diverging_end_offset`, before this
 * log's position. If this log has that epoch, it is truncated to the smaller end of the two.
 * Otherwise it is truncated to the end of its largest epoch below, and fetches again (KIP-279).
 * Deleted records stay deleted. */
static enum error_code truncate_diverging(struct partition *p, const struct fetched *answer,
                                          int64_t now_ms, struct partition_effects *fx)
{
    int32_t epoch;
    int64_t end_offset;
    log_epoch_end(p->log, answer->diverging_epoch, &epoch, &end_offset);
    int64_t offset = epoch == answer->diverging_epoch
                         ? MIN(end_offset, answer->diverging_end_offset)
                         : end_offset;
    if (end_offset < 0)
        offset = 0; /* all records here are of later epochs, and none of them is the leader's */
    /* Compaction may have removed records below this offset because of newer ones, which are
     * truncated now. This happens only after an unclean election. */
    if (offset < MAX(log_start_offset(p->log), log_cleaned_offset(p->log)))
        return partition_start_over(p, log_start_offset(p->log), "diverging_epoch", fx);
    return truncate_to(p, MIN(offset, log_end_offset(p->log)), now_ms, "diverging_epoch", fx);
}

/* Handles ERR_OFFSET_OUT_OF_RANGE, which is never fatal. Either the leader has deleted everything
 * up to the end of this log, or this log is ahead of the leader and there is no epoch to compare.
 * The answer of an old leader may have no offsets. Then nothing changes, and the fetcher backs
 * off. */
static enum error_code recover_out_of_range(struct partition *p, const struct fetched *answer,
                                            int64_t now_ms, struct partition_effects *fx)
{
    if (answer->log_start_offset < 0 || answer->high_watermark < 0)
        return ERR_NONE;
    int64_t end = log_end_offset(p->log);
    if (partition_tier_is_leaving(p) && answer->log_start_offset < log_start_offset(p->log) &&
        answer->high_watermark >= p->high_watermark)
        return begin_at(p, answer->log_start_offset, INT64_MAX, "tier_switched_off", fx);
    /* The log starts over in three cases: the leader's log begins after this one ends, it ends
     * before this one begins, or this log ends within the leader's range and was refused all the
     * same, because the leader knows none of its epochs. */
    if (answer->log_start_offset > end || answer->high_watermark >= end ||
        answer->high_watermark < log_start_offset(p->log))
        return partition_start_over(p, answer->log_start_offset, "out_of_range", fx);
    return truncate_to(p, answer->high_watermark, now_ms, "out_of_range", fx);
}

static enum error_code append_fetched(struct partition *p, struct slice records, int64_t now_ms,
                                      struct partition_effects *fx)
{
    int64_t end = log_end_offset(p->log);
    struct batch_header header;
    if (records.size < BATCH_HEADER_SIZE)
        return ERR_NONE; /* only a part of a batch: fetch again */
    if (batch_header_decode(records, &header) != 0)
        return ERR_CORRUPT_MESSAGE;
    bool holds_start = log_start_offset(p->log) == end && batch_last_offset(&header) >= end;
    if (header.base_offset < end && !holds_start && batch_last_offset(&header) >= end &&
        mirror_is_filler(&header)) /* this replica had copied more of the source than the leader */
        return truncate_to(p, header.base_offset, now_ms, "left_out", fx);
    if (header.base_offset < end && !holds_start)
        return ERR_NONE; /* the answer to a fetch from an earlier position */
    if (mirror_may_end_in_gap(p, &header))
        return truncate_to(p, end - 1, now_ms, "left_out", fx);
    enum error_code err = ERR_NONE;
    /* The leader's log start is within a batch, and this log is empty. It begins with the whole
     * batch. */
    if (header.base_offset < end)
        err = partition_begin_anew(p, header.base_offset, "starts_within_a_batch", fx);
    if (err == ERR_NONE && p->node_id >= 0) /* a copy in another log folder has no leader */
        err = log_refuse_gap(p->log, &records, now_ms);
    if (err == ERR_NONE)
        err = log_append_as_follower(p->log, records, now_ms);
    if (log_end_offset(p->log) > end)
        fx->appended = p->mirror.has_followed = true;
    return err;
}

static void take_watermark(struct partition *p, int64_t high_watermark,
                           struct partition_effects *fx)
{
    int64_t to = MIN(high_watermark, log_end_offset(p->log));
    if (to > p->high_watermark) {
        p->high_watermark = to;
        fx->watermark_advanced = true;
    }
}

bool fetched_cuts(const struct fetched *answer)
{
    return answer->error_code == ERR_OFFSET_OUT_OF_RANGE || answer->diverging_epoch >= 0 ||
           answer->error_code == ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
}

enum error_code partition_fetched(struct partition *p, const struct fetched *answer, int64_t now_ms,
                                  struct partition_effects *fx)
{
    if (p->role != PARTITION_FOLLOWER)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    if (answer->leader_epoch != p->state.leader_epoch && !MUTANT(MUTANT_ANSWER_OF_ANY_EPOCH))
        return ERR_NONE;
    if (answer->error_code == ERR_OFFSET_OUT_OF_RANGE)
        return recover_out_of_range(p, answer, now_ms, fx);
    if (answer->error_code == ERR_OFFSET_MOVED_TO_TIERED_STORAGE)
        return tier_follow_tail(p, answer, now_ms, fx);
    if (answer->error_code != ERR_NONE)
        return answer->error_code;
    if (answer->diverging_epoch >= 0) {
        if (MUTANT(MUTANT_WATERMARK_FIRST) && !p->watermark_taken_early) {
            p->watermark_taken_early = true;
            take_watermark(p, answer->high_watermark, fx);
            return ERR_NONE;
        }
        p->watermark_taken_early = false;
        return truncate_diverging(p, answer, now_ms, fx);
    }
    if (MUTANT(MUTANT_STREAM_TAKES_REPEAT) && answer->streamed &&
        answer->from_offset >= p->high_watermark && answer->from_offset < log_end_offset(p->log))
        (void)truncate_to(p, answer->from_offset, now_ms, "mutant", fx);
    if (answer->streamed && answer->from_offset != log_end_offset(p->log) &&
        !MUTANT(MUTANT_STREAM_UNCHECKED))
        return ERR_OFFSET_NOT_AVAILABLE;

    enum error_code err = append_fetched(p, answer->records, now_ms, fx);
    if (err != ERR_NONE)
        return err;
    take_watermark(p, answer->high_watermark, fx);
    int64_t start = MIN(answer->log_start_offset, p->high_watermark);
    if (start > log_start_offset(p->log))
        err = log_raise_start(p->log, start);
    mirror_forget_deleted(p);
    return err;
}
