/*
 * Which batches a follower of a mirror compares with each new leader's, and where it cuts.
 * ../partition/partition_compare.h has the fetches.
 *
 * Elsewhere a leader epoch and an offset name one batch, so a fetch shows whether two logs differ.
 * A mirror breaks that: it fills what the source has deleted with batches of its own making, under
 * the source's epoch (partition_mirror.h, rule 3). A follower may have the source's records at
 * those offsets, from an earlier leader. The metadata names only the last such range. Nor can
 * the source confirm what precedes a range. After unclean elections there, the leader may have one
 * history before the range and another after it, while a follower has only the second.
 *
 * 1. The follower fetches what it has, from the last batch below its high watermark on, and
 *    compares the headers. At the first difference it cuts, and compares the batch before. That
 *    start is early enough, because a range that replaces committed records reaches beyond all of
 *    them. An unclean leader may have missed that, so the range that the metadata names is
 *    compared, too.
 * 2. In a compacted topic, it also cuts at the first batch above its high watermark of which the
 *    leader has more records. Two leaders may have copied that batch before and after the source
 *    compacted it, and a failover may come before the values that replaced those records. Only a
 *    replica that can be spared does so (partition_can_be_spared()).
 * 3. What the leader has only in the store cannot be compared. A member of the ISR or an eligible
 *    replica has those very records, because their commit has waited for it. Any other follower
 *    knows that only below its high watermark. If it has more, and a range was lost since, it sets
 *    its log aside and copies the tail anew.
 *
 * So it gives up only what the leader was seen to have replaced, uploaded or to have more of.
 */
#include "proto/base/logging.h"
#include "proto/records.h"
#include "replication/log/log_parts.h"
#include "replication/mirror/mirror_internal.h"

/* A log was compared before it got records of this cluster. */
bool mirror_compares_batches(const struct partition *p)
{
    return mirror_is_or_was(p) && !mirror_has_own_records(p);
}

int64_t mirror_next_batch(const struct partition *p, int64_t offset)
{
    const struct partition_mirroring *m = &p->state.mirror;
    int64_t from = p->compare.batches_offset;
    if (!mirror_compares_batches(p))
        return INT64_MAX;
    return MAX(offset, offset < m->lost_end_offset ? MIN(from, m->lost_offset) : from);
}

/* --- Batches --- */

static bool is_made_by_mirror(const struct batch_header *h)
{
    return mirror_is_filler(h) || mirror_is_gap_marker(h);
}

static bool is_emptied_by_compaction(const struct batch_header *h)
{
    return h->records_count == 0 && h->base_timestamp == BATCH_NO_TIMESTAMP;
}

static bool may_be_compacted(const struct batch_header *h)
{
    return h->records_count <= h->last_offset_delta || batch_has_delete_horizon(h);
}

/* For two batches that share an offset. Each replica compacts by itself, which changes a batch's
 * checksum but neither its offsets nor its producer. Two batches of the source are of different
 * histories if both their epochs and their contents differ. One of the two alone may be damage, and
 * that is no reason to cut. */
static bool differ(const struct batch_header *a, const struct batch_header *b)
{
    bool copied = !is_made_by_mirror(a) && !is_made_by_mirror(b);
    if (copied && (a->leader_epoch == b->leader_epoch || MIN(a->leader_epoch, b->leader_epoch) < 0))
        return false;
    if (a->base_offset != b->base_offset || a->last_offset_delta != b->last_offset_delta ||
        a->producer_id != b->producer_id)
        return true;
    if (copied)
        return a->crc != b->crc && !may_be_compacted(a) && !may_be_compacted(b);
    if (batch_is_control(a) || batch_is_control(b))
        return mirror_is_gap_marker(a) != mirror_is_gap_marker(b);
    return a->crc != b->crc && !is_emptied_by_compaction(a) && !is_emptied_by_compaction(b);
}

/* Where to cut for two batches that differ. Epochs ascend, so up to its batch the leader has no
 * record of a later epoch. All of those go at once, and not one batch with each fetch. */
static int64_t differ_from(const struct partition *p, const struct batch_header *ours,
                           const struct batch_header *theirs)
{
    int64_t offset = MIN(ours->base_offset, theirs->base_offset), epoch_end;
    if (is_made_by_mirror(ours) || is_made_by_mirror(theirs))
        return offset;
    log_epoch_end(p->log, theirs->leader_epoch, &(int32_t){0}, &epoch_end);
    return MIN(offset, MAX(epoch_end, log_start_offset(p->log)));
}

/* Where rule 2 begins; INT64_MAX: nowhere. A replica compacts only what is committed. So
 * what this log lacks from here on was gone at the source when a former leader copied it. */
static int64_t uncompacted_offset(const struct partition *p)
{
    if (!p->config.log.compact_enabled || !partition_can_be_spared(p))
        return INT64_MAX;
    return MAX(p->high_watermark, log_cleaned_offset(p->log));
}

bool mirror_judge_batch(const struct partition *p, int64_t from, const struct batch_header *ours,
                        const struct batch_header *theirs, struct cut *cut)
{
    if (!mirror_compares_batches(p))
        return false;
    if (ours != nullptr && differ(ours, theirs)) {
        *cut = (struct cut){CUT_OTHER_BATCH, .offset = differ_from(p, ours, theirs)};
        return true;
    }
    if (theirs->base_offset < MAX(from, uncompacted_offset(p)) ||
        theirs->records_count <= (ours != nullptr ? ours->records_count : 0))
        return false;
    *cut = (struct cut){CUT_THINNER, .offset = theirs->base_offset};
    return true;
}

/* --- What only the store has --- */

static enum error_code set_uncompared_aside(struct partition *p, struct partition_effects *fx)
{
    char kept[FS_PATH_MAX];
    struct cut cut = {CUT_UNCOMPARED, log_first_base_offset(p->log), .empties = true,
                      .start_offset = p->tier.start_offset, .kept = kept};
    enum error_code err = partition_cut(p, &cut, fx);
    if (err == ERR_NONE)
        LOG_WARN("a log that may have records of a lost range is set aside",
                 "topic=%s partition=%d kept=%s", p->topic, p->index, kept);
    return err;
}

/* Rule 3. It goes by this replica's own head, because only the metadata that came with that tells
 * whether the commit of those records has waited for this replica. */
static enum error_code skip_stored(struct partition *p, int64_t refused,
                                   struct partition_effects *fx)
{
    const struct partition_state *s = &p->state;
    struct partition_compare *c = &p->compare;
    int64_t end = MIN(p->tier.end_offset, log_end_offset(p->log));
    if (end <= refused)
        return ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
    if (refused < c->batches_offset) /* the leader's disk may begin before the store's end */
        c->offset = MIN(end, c->batches_offset);
    else if (p->high_watermark >= end || s->eligible ||
             partition_node_in(s->isr, s->isr_count, p->node_id))
        c->offset = end;
    else
        return set_uncompared_aside(p, fx);
    return ERR_NONE;
}

bool mirror_skips_stored(struct partition *p, int64_t refused, enum error_code *err,
                         struct partition_effects *fx)
{
    if (!mirror_compares_batches(p) || refused >= p->state.mirror.lost_end_offset)
        return false;
    *err = skip_stored(p, refused, fx);
    return true;
}
