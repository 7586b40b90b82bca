/*
 * The owner of the end of a log. No other code truncates an open log of a replica, empties it, or
 * sets its records aside.
 *
 * The usual case. A follower has records that a former leader wrote and never committed. The new
 * leader answers that their epoch ended earlier, and the follower truncates there (KIP-279). That
 * loses nothing. A record is committed when it is on the disks of the whole ISR. A clean election
 * chooses a member of the ISR or an eligible leader replica (ELR, KIP-966). Such a replica left the
 * ISR when that was too small to commit anything more, so it has all committed records as well. If
 * all of them have crashed, the election compares their logs (coord/image/best_log.h). So the
 * leader never denies a committed record.
 *
 * When can a replica drop a committed record here? Only in these four cases:
 *
 * 1. Another copy is known. Either the store has the record: TIER_TAIL, and what STORE_* and a
 *    tiered follower that starts over drop below the store's end. Or the leader has the record, or
 *    what replaced it in a compaction, and this follower copies the log again: LEADER_PURGED,
 *    TXN_COMPACTED, THINNER, TIER_OFF, and OUT_OF_RANGE for a follower that lacks the beginning of
 *    the log. A member of the ISR or ELR must not copy again, because it could be elected in the
 *    middle. The table refuses the first four reasons in the ISR. It does not ask about the ELR,
 *    because the evidence does not reach an eligible replica that has its records. LEADER_PURGED
 *    needs a log that lacks committed records (but see 4). A replica that is eligible, or would
 *    become so, never asks for TXN_COMPACTED or THINNER. The leader causes the other two only
 *    outside the ISR, and while that has min.insync.replicas members; the ELR is empty then.
 * 2. It is deleted already: it is below the leader's log start (OUT_OF_RANGE).
 * 3. The leader lacks it (DIVERGED, OUT_OF_RANGE, STORE_*). That takes an unclean election, a crash
 *    of all copies with write.caching, or disks that lost what they had synced. The follower gives
 *    way, also in the ISR or ELR, or the partition would have no service. If compaction has passed
 *    the place of the cut, the whole log goes, because it may lack the values that are valid again.
 *    A follower does not always know that, for example after a crash, and then lacks those values.
 * 4. The partition is a mirror's copy, and its source has another history: after a failover
 *    (MIRROR_END), after a loss there (SOURCE_LOST), or where it deleted records before they were
 *    copied (LOST_RANGE, OTHER_BATCH, UNCOMPARED). Or a copy has to be made again (SOURCE_PURGED,
 *    COMPACTED). Only the leader makes the SOURCE_* cuts. Its followers, also eligible ones, then
 *    cut as in 1 to 3. What the cluster has written since a promotion never goes for these reasons
 *    while it is promoted. It goes with MIRROR_END once the topic follows the other site again.
 *
 * What is kept of such a record? To set aside is to move records into a folder beside the log,
 * where only an operator finds them. No replica reads them again.
 *
 * - A row with ALL_ASIDE (the reasons of case 4) sets aside all from the cut's offset on.
 * - A row with COMMITTED_ASIDE does that only if the offset is below this replica's own high
 *   watermark, and the topic does not allow unclean elections. A follower's watermark lags behind
 *   the leader's, and is some seconds old after a crash. So the newest committed records may be
 *   dropped without a copy.
 * - The other rows keep nothing. Nor does an emptied log keep what is below the cut's offset, which
 *   is deleted or in the store.
 * - A mirror's folders all stay, except those of SOURCE_PURGED and COMPACTED. Of the others, a
 *   partition has two at most. A third replaces the smaller one.
 * - Whatever the row, a log that is emptied is set aside as a whole if this replica has found that
 *   the store lost some of its records. That folder stays. No cut waits for a look at the store,
 *   because replication has to go on while the store is down.
 *
 * Each cut rests on evidence: an answer of the leader of the present epoch, or of the source; the
 * store's head; or the metadata. Suspicion is none, and time only for SOURCE_PURGED: no source
 * tells what it has purged, so a copy that is more than delete.retention.ms behind takes compacted
 * records as the sign. Where the evidence is not at hand, a replica keeps its records and asks
 * (partition_compare.h). The caller finds the evidence and the offset. This file then holds the cut
 * against the row of its reason in cuts.def:
 *
 *   who       the role that may make it
 *   records   what becomes of them, see enum cut_records
 *   isr       whether a follower may make it while its metadata has it in the ISR
 *   store     whether the log may miss the store's end afterwards; objects never change. A
 *             follower that misses it already may always start over at the store's start
 *   own       whether it may remove what a promoted partition has written since its promotion
 *
 * If the row refuses, nothing is cut. A follower asks again, and leaves the ISR if it cannot go on.
 * A mirror stops at the source's next answer. Nothing is truncated either if the records cannot be
 * set aside.
 *
 * A crash in the middle. The steps are: set aside and sync; note the truncation; remove segments
 * from the last one on; sync. So what is left is always a beginning of the old log, and a record
 * that has to be kept is in the log, in the folder beside it, or in both. A beginning is a log that
 * this replica once had, and the same evidence finishes the cut after the restart. That does not
 * hold for a compacted log, whose beginning may lack values. A mirror first notes that its log is
 * an unfinished copy (partition_purges.h). In case 3 nothing notes that, so a follower that crashes
 * there may lack the older values of keys whose newer records were lost.
 *
 * A committed record can also leave a replica without a cut, in four ways:
 *
 * - Retention and compaction remove it, as far as partition_holds.c allows, or DeleteRecords does.
 * - The metadata takes the replica away: its topic is deleted, or it has moved to another broker.
 * - A start finds a torn or damaged end above the recovery point, and cuts the files there before
 *   the log is open (../log/recovery/). More than a torn write is set aside.
 * - A log is damaged beyond repair, and is closed (../replicas/recovering.c). Its whole folder is
 *   set aside, but only outside the ISR and ELR, and while another replica leads. If it is elected
 *   itself, it goes on with what is before the damage, and sets the rest aside.
 */
#include "replication/partition/cut.h"

#include <errno.h>

#include "proto/base/logging.h"
#include "replication/log/log_doubt.h"
#include "replication/log/log_parts.h"
#include "replication/log/log_tail.h"
#include "replication/log/recovery/log_aside.h"
#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_tier.h"

enum cut_role { ANY, FOLLOWER, LEADER };
enum cut_records {
    COMMITTED_ASIDE, /* they are set aside if one is below the high watermark */
    ALL_ASIDE,
    LEADER_HAS_THEM, /* they are dropped */
    STORE_HAS_THEM,  /* they are dropped; the cut is refused if the store lacks one */
    NO_RECORDS       /* the cut is refused if one would go */
};
enum cut_permission { NEVER, MAY };

static const struct cut_row {
    const char *name;
    const char *word; /* NULL: the caller logs the cut */
    enum cut_role who;
    enum cut_records records;
    enum cut_permission in_isr, below_store, own_records;
} ROWS[CUT_REASONS] = {
#define CUT(reason, ...) {#reason, __VA_ARGS__},
#include "replication/partition/cuts.def"
#undef CUT
};

struct cut cut_to_start_over(const struct partition *p, enum cut_reason reason, int64_t offset)
{
    struct cut cut = {reason, offset, .empties = true, .start_offset = offset};
    if (partition_tier_has_records(p)) {
        cut.offset = MAX(offset, p->tier.end_offset);
        cut.start_offset = MIN(offset, p->tier.start_offset);
    }
    return cut;
}

/* The cleaned offset does not tell it, because that moves only when a round has ended, and falls
 * back in a crash. But a round reads only closed segments. Nothing tells which records another
 * replica went by, whose compacted log this one has copied. */
int64_t cut_compaction_used_end(const struct partition *p)
{
    int64_t cleaned = log_cleaned_offset(p->log);
    if (!p->config.log.compact_enabled && cleaned == 0)
        return 0;
    if (log_has_copied_compacted(p->log))
        return INT64_MAX;
    return MAX(cleaned, log_active_segment(p->log)->base_offset);
}

static int64_t end_after(const struct cut *cut)
{
    return cut->empties ? cut->start_offset : cut->offset;
}

/* Such a follower misses the store's end already, and becomes like a new replica. */
static bool starts_over_behind_store(const struct partition *p, const struct cut *cut)
{
    return p->role == PARTITION_FOLLOWER && log_end_offset(p->log) < partition_fixed_end(p) &&
           cut->empties && cut->start_offset == p->tier.start_offset;
}

const char *cut_refusal(const struct partition *p, const struct cut *cut)
{
    const struct cut_row *row = &ROWS[cut->reason];
    int64_t start = log_start_offset(p->log), end = log_end_offset(p->log);
    bool removes = MAX(start, cut->empties ? 0 : cut->offset) < end;
    if (row->who != ANY && p->role != (row->who == LEADER ? PARTITION_LEADER : PARTITION_FOLLOWER))
        return "the replica has another role";
    if (row->records == NO_RECORDS && removes)
        return "it would remove records";
    if (row->records == STORE_HAS_THEM && removes && end > p->tier.end_offset)
        return "the store lacks some of the records";
    if (row->in_isr == NEVER && removes &&
        partition_node_in(p->state.isr, p->state.isr_count, p->node_id))
        return "the replica is in the ISR";
    if (row->below_store == NEVER && end_after(cut) < partition_fixed_end(p) &&
        !starts_over_behind_store(p, cut))
        return "the store has later records";
    if (row->below_store == NEVER && cut->empties && partition_tier_has_records(p) &&
        cut->start_offset > partition_fixed_end(p))
        return "the log would begin after the store's end";
    if (row->own_records == NEVER && removes && mirror_has_own_records(p))
        return "this cluster has written records since its promotion";
    return nullptr;
}

static void log_intent(const struct partition *p, const struct cut *cut, const char *reason)
{
    long long end = log_end_offset(p->log);
    if (cut->empties)
        LOG_WARN("starting over", "topic=%s partition=%d start=%lld end=%lld at=%lld reason=%s",
                 p->topic, p->index, (long long)log_start_offset(p->log), end,
                 (long long)cut->start_offset, reason);
    else if (cut->offset < p->high_watermark)
        LOG_WARN("truncating below high watermark",
                 "topic=%s partition=%d offset=%lld high_watermark=%lld reason=%s", p->topic,
                 p->index, (long long)cut->offset, (long long)p->high_watermark, reason);
    else
        LOG_INFO("truncating", "topic=%s partition=%d offset=%lld end=%lld reason=%s", p->topic,
                 p->index, (long long)cut->offset, end, reason);
}

/* An emptied log loses its epochs, or the next fetch would name one and be refused again. A tiered
 * log that is only truncated keeps the producers' state of the records before it. */
static bool empties_log(const struct partition *p, const struct cut *cut)
{
    int64_t first = log_first_base_offset(p->log);
    return cut->empties || cut->offset < first ||
           (cut->offset == first && !partition_tier_has_records(p));
}

static enum error_code set_aside_for_store(struct partition *p, char *kept)
{
    struct log_aside how = {.empties = true, .lasts = true};
    enum error_code err = log_set_aside(p->log, log_first_base_offset(p->log), how, kept);
    if (err == ERR_NONE && kept[0] != '\0')
        LOG_ERROR("a log with records that the store has lost is set aside",
                  "topic=%s partition=%d kept=%s", p->topic, p->index, kept);
    return err;
}

static enum error_code set_aside(struct partition *p, const struct cut *cut, char *kept)
{
    const struct cut_row *row = &ROWS[cut->reason];
    bool committed = cut->offset < p->high_watermark;
    bool keeps = row->records == ALL_ASIDE ||
                 (row->records == COMMITTED_ASIDE && committed && !p->config.unclean_elections);
    kept[0] = '\0';
    if (p->proof.is_lost && empties_log(p, cut))
        return set_aside_for_store(p, kept);
    if (!keeps || p->node_id < 0) /* the copy of a replica that moves to another log folder */
        return ERR_NONE;
    /* What a mirror gives up may be the only copy, unless the source has what has replaced it. */
    bool replaced = cut->reason == CUT_COMPACTED || cut->reason == CUT_SOURCE_PURGED;
    struct log_aside how = {empties_log(p, cut), .lasts = row->records == ALL_ASIDE && !replaced};
    enum error_code err = log_set_aside(p->log, cut->offset, how, kept);
    if (err == ERR_NONE && kept[0] != '\0' && committed && row->word != nullptr)
        LOG_ERROR("the leader lacks committed records, what this follower has of them is set aside",
                  "topic=%s partition=%d leader=%d offset=%lld high_watermark=%lld reason=%s "
                  "kept=%s",
                  p->topic, p->index, p->state.leader, (long long)cut->offset,
                  (long long)p->high_watermark, row->word, kept);
    else if (err == ERR_NONE && kept[0] != '\0' && row->word != nullptr)
        LOG_WARN("records that the leader has replaced are set aside",
                 "topic=%s partition=%d offset=%lld kept=%s", p->topic, p->index,
                 (long long)cut->offset, kept);
    return err;
}

static enum error_code remove_records(struct partition *p, const struct cut *cut,
                                      struct partition_effects *fx)
{
    fx->cut_to = MIN(fx->cut ? fx->cut_to : INT64_MAX, cut->empties ? 0 : cut->offset);
    fx->cut = true;
    if (cut->reason == CUT_TIER_TAIL)
        return log_tail_begin(p->log, cut->start_offset, cut->producers, cut->wall_ms);
    return empties_log(p, cut) ? log_truncate_fully(p->log, end_after(cut))
                               : log_truncate(p->log, cut->offset, cut->wall_ms);
}

enum error_code partition_cut(struct partition *p, const struct cut *cut,
                              struct partition_effects *fx)
{
    const struct cut_row *row = &ROWS[cut->reason];
    const char *refusal = cut_refusal(p, cut);
    char folder[FS_PATH_MAX], *kept = cut->kept != nullptr ? cut->kept : folder;
    if (refusal != nullptr) {
        if (p->refused_cut != refusal) /* a follower asks again several times a second */
            LOG_WARN("refused to cut a log", "topic=%s partition=%d offset=%lld cut=%s why=\"%s\"",
                     p->topic, p->index, (long long)end_after(cut), row->name, refusal);
        p->refused_cut = refusal;
        return ERR_OPERATION_NOT_ATTEMPTED;
    }
    p->refused_cut = nullptr;
    if (cut->reason == CUT_EMPTY_EPOCHS) /* no offset changes, so nobody has to be told */
        return log_truncate(p->log, log_end_offset(p->log), cut->wall_ms);
    if (row->word != nullptr)
        log_intent(p, cut, row->word);
    enum error_code err = set_aside(p, cut, kept);
    if (err != ERR_NONE)
        return err;
    err = remove_records(p, cut, fx);
    /* Segments may have left the log's folder, so the log has to be opened again. */
    if (err != ERR_NONE && kept[0] != '\0' && !log_is_failed(p->log))
        err = log_half_done(p->log, "truncate", log_met_full_disk(p->log) ? -ENOSPC : -EAGAIN);
    int64_t end = log_end_offset(p->log);
    CHECK(err != ERR_NONE || (cut->empties ? end == cut->start_offset : end <= cut->offset));
    /* Only here does the high watermark fall. What is below the log start was committed. */
    p->high_watermark = MAX(MIN(p->high_watermark, end), MIN(log_start_offset(p->log), end));
    p->raised_watermark = p->given_watermark = p->high_watermark;
    p->epoch_start_offset = MIN(p->epoch_start_offset, end);
    partition_compare_after_cut(p);
    return err;
}
