/*
 * The owner of the end of a log. No other code of a running replica truncates it, empties it, or
 * sets its records aside. (The front belongs to partition_holds.c. What a start does with a torn or
 * damaged log is in ../log/recovery/.)
 *
 * The usual case. A follower has records that a former leader wrote and never committed. The new
 * leader answers that their epoch ended earlier, and the follower truncates there (KIP-279). That
 * loses nothing: a record is committed when it is on the disks of the whole ISR, and a clean
 * election chooses a replica that has all such records. So the leader never denies one.
 *
 * When can a replica drop a committed record? Only in these cases:
 *
 * 1. Another copy is known. The store has the record (TIER_TAIL, and what STORE_* and a tiered
 *    follower that starts over drop below the store's end). Or the leader has it, or what replaced
 *    it, and this follower copies the log again (LEADER_PURGED, TIER_OFF). A member of the ISR
 *    never does the latter, because it could be elected in the middle.
 * 2. It is deleted already: it is below the leader's log start (OUT_OF_RANGE).
 * 3. The leader lacks it, after an unclean election or the loss of disks (DIVERGED, OUT_OF_RANGE,
 *    STORE_*). The follower gives way, or the partition would have no service. It sets aside what
 *    is below its own high watermark, unless the topic allows unclean elections. That watermark is
 *    lower after a crash, so the last seconds may be dropped without a copy.
 * 4. The partition is a copy, and its source has another history: after a failover (MIRROR_END),
 *    after a loss there (SOURCE_LOST), or where it deleted records before they were copied
 *    (LOST_RANGE, OTHER_BATCH). Or a compacted copy has to be made again (SOURCE_PURGED,
 *    COMPACTED). All that goes is set aside, committed or not. What the cluster has written itself
 *    since its promotion never goes for these reasons.
 *
 * Each cut rests on evidence: an answer of the leader of the present epoch, or of the source; the
 * store's head; or the metadata. Time and suspicion are none. Where the evidence is not at hand, a
 * replica keeps its records and asks (partition_compare.h). The caller finds the evidence and the
 * offset. This file then holds the cut against the row of its reason in cuts.def:
 *
 *   who       the role that may make it
 *   records   what becomes of them, see enum cut_records
 *   isr       whether a follower may make it while its metadata has it in the ISR
 *   store     whether the log may end below the store's end afterwards; objects never change
 *   own       whether it may remove what a promoted partition has written since its promotion
 *
 * If the row refuses, the log stays as it is. A follower asks again, and leaves the ISR if it
 * cannot go on. A mirror stops at the source's next answer.
 *
 * A crash in the middle. The steps are: set aside and sync; note the truncation; remove segments
 * from the last one on; sync. So what is left is always a beginning of the old log, and a record
 * that has to be kept is in the log, in the folder beside it, or in both. A beginning is a log that
 * this replica once had, and the same evidence finishes the cut after the restart. That does not
 * hold for a compacted log, whose beginning may lack values. Its callers first note that it is an
 * unfinished copy (partition_purges.h).
 */
#include "replication/partition/cut.h"

#include "proto/base/logging.h"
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

static int64_t end_after(const struct cut *cut)
{
    return cut->empties ? cut->start_offset : cut->offset;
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
    if (row->below_store == NEVER && end_after(cut) < partition_fixed_end(p))
        return "the store has later records";
    if (row->own_records == NEVER && removes && mirror_has_own_records(p))
        return "this cluster has written records since its promotion";
    return NULL;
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

static enum error_code set_aside(struct partition *p, const struct cut *cut, char *kept)
{
    const struct cut_row *row = &ROWS[cut->reason];
    bool committed = cut->offset < p->high_watermark;
    bool keeps = row->records == ALL_ASIDE ||
                 (row->records == COMMITTED_ASIDE && committed && !p->config.unclean_elections);
    kept[0] = '\0';
    if (!keeps || p->node_id < 0) /* the copy of a replica that moves to another log folder */
        return ERR_NONE;
    enum error_code err = log_set_aside(p->log, cut->offset, empties_log(p, cut), kept);
    if (err == ERR_NONE && kept[0] != '\0' && committed && row->word != NULL)
        LOG_ERROR("the leader lacks committed records, what this follower has of them is set aside",
                  "topic=%s partition=%d leader=%d offset=%lld high_watermark=%lld reason=%s "
                  "kept=%s",
                  p->topic, p->index, p->state.leader, (long long)cut->offset,
                  (long long)p->high_watermark, row->word, kept);
    else if (err == ERR_NONE && kept[0] != '\0' && row->word != NULL)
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
    char kept[FS_PATH_MAX];
    if (refusal != NULL) {
        if (p->refused_cut != refusal) /* a follower asks again several times a second */
            LOG_WARN("refused to cut a log", "topic=%s partition=%d offset=%lld cut=%s why=\"%s\"",
                     p->topic, p->index, (long long)end_after(cut), row->name, refusal);
        p->refused_cut = refusal;
        return ERR_OPERATION_NOT_ATTEMPTED;
    }
    p->refused_cut = NULL;
    if (cut->reason == CUT_EMPTY_EPOCHS) /* no offset changes, so nobody has to be told */
        return log_truncate(p->log, log_end_offset(p->log), cut->wall_ms);
    if (row->word != NULL)
        log_intent(p, cut, row->word);
    enum error_code err = set_aside(p, cut, cut->kept != NULL ? cut->kept : kept);
    if (err != ERR_NONE)
        return err;
    err = remove_records(p, cut, fx);
    int64_t end = log_end_offset(p->log);
    CHECK(err != ERR_NONE || (cut->empties ? end == cut->start_offset : end <= cut->offset));
    /* Only here does the high watermark fall. What is below the log start was committed. */
    p->high_watermark = MAX(MIN(p->high_watermark, end), MIN(log_start_offset(p->log), end));
    p->raised_watermark = p->high_watermark;
    p->epoch_start_offset = MIN(p->epoch_start_offset, end);
    partition_compare_after_cut(p);
    return err;
}
