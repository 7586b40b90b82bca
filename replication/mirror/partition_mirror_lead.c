/* What the replicas of a mirrored or promoted partition do when a leader epoch begins: they cut
 * their logs, and a promoted leader ends the source's transactions. See partition_mirror.h. */
#include "replication/mirror/partition_mirror.h"

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/records.h"
#include "replication/log/log_parts.h"
#include "replication/log/log_purges.h"
#include "replication/mirror/mirror_internal.h"
#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_purges.h"
#include "replication/partition/partition_tier.h"

/* --- Cuts --- */

/* If the cut is refused, the replica takes its role with the records that it has. */
static enum error_code cut_off(struct partition *p, struct cut cut, const char *event,
                               struct partition_effects *fx)
{
    char kept[FS_PATH_MAX];
    int64_t end = log_end_offset(p->log);
    cut.kept = kept;
    cut.wall_ms = p->state.mirror.wall_ms;
    enum error_code err = partition_cut(p, &cut, fx);
    if (err != ERR_NONE)
        return err == ERR_OPERATION_NOT_ATTEMPTED ? ERR_NONE : err;
    LOG_WARN(event, "topic=%s partition=%d offset=%lld end=%lld kept=%s", p->topic, p->index,
             (long long)(cut.empties ? cut.start_offset : cut.offset), (long long)end, kept);
    p->mirror->source_start_offset = p->mirror->begun_offset = 0;
    p->mirror->all_copied = false;
    p->mirror->lasting = (struct mirror_lasting){0};
    return ERR_NONE;
}

static struct cut cut_all(const struct partition *p, enum cut_reason reason, int64_t start_offset)
{
    return (struct cut){reason, log_first_base_offset(p->log), .empties = true,
                        .start_offset = start_offset};
}

static enum error_code anew(struct partition *p, enum cut_reason reason, int64_t start_offset,
                            struct partition_effects *fx)
{
    return cut_off(p, cut_all(p, reason, start_offset), "a mirror copies a log anew", fx);
}

static enum error_code cut_empty_epochs(struct partition *p, struct partition_effects *fx)
{
    struct cut cut = {CUT_EMPTY_EPOCHS, log_end_offset(p->log), .wall_ms = p->state.mirror.wall_ms};
    return partition_cut(p, &cut, fx);
}

/* The first batch of each producer among those that are about to be cut. */
struct first_batches {
    struct map seen; /* producer ids */
    VEC(struct batch_header) list;
};

static int note_first_batch(void *arg, const struct log_found *found)
{
    struct first_batches *first = arg;
    const struct batch_header *h = &found->header;
    if (batch_has_producer(h) && !batch_is_control(h) &&
        map_find(&first->seen, MAP_KEY(h->producer_id)) == nullptr) {
        map_put(&first->seen, MAP_KEY(h->producer_id), first);
        vec_push(&first->list, *h);
    }
    return 0;
}

/* Whether the log still has the batch that this producer wrote before `next`, which is cut. */
static bool has_batch_before(struct log *log, const struct batch_header *next, int64_t used_end)
{
    int64_t last = log_producer_last_offset(log, next->producer_id);
    struct batch_header h;
    return next->base_sequence == 0 || last >= used_end ||
           (last >= 0 && log_find_header(log, last, &h) > 0 && h.producer_id == next->producer_id &&
            batch_last_sequence(&h) == next->base_sequence - 1);
}

/* Returns 1 at the first batch after a gap, or with fewer records than offsets. */
static int find_thinned(void *arg, const struct log_found *found)
{
    const struct batch_header *h = &found->header;
    int64_t *next_offset = arg;
    bool thinned =
        h->base_offset > *next_offset || (h->records_count <= h->last_offset_delta &&
                                          !(mirror_is_filler(h) && h->base_timestamp >= 0));
    *next_offset = batch_next_offset(h);
    return thinned;
}

/* Older releases have noted a copy of compacted batches only if it had a gap. */
static bool has_thinned_batch(const struct partition *p)
{
    int64_t from = MAX(log_cleaned_offset(p->log), log_start_offset(p->log));
    return p->config.log.compact_enabled && log_each_header(p->log, from, find_thinned, &from) != 0;
}

/* Compaction may have removed older values in favor of records that are cut, or whose commit is
 * cut. And of a producer's batches it keeps only the last one for its sequence number. A log that
 * follows gets all that again, from start_offset on. */
static enum error_code cut_or_empty(struct partition *p, struct cut cut, int64_t start_offset,
                                    const char *event, struct partition_effects *fx)
{
    int64_t used_end = cut_compaction_used_end(p);
    struct first_batches first = {0};
    bool whole = cut.offset >= MAX(used_end, log_start_offset(p->log));
    if (whole && used_end > log_start_offset(p->log))
        whole = log_each_header(p->log, cut.offset, note_first_batch, &first) == 0;
    enum error_code err = cut_off(p, cut, event, fx);
    whole = whole && err == ERR_NONE && producers_first_open(log_producers(p->log)) >= used_end &&
            !has_thinned_batch(p);
    FOR_EACH (h, first.list.items, (ptrdiff_t)first.list.count)
        whole = whole && has_batch_before(p->log, h, used_end);
    map_deinit(&first.seen);
    vec_deinit(&first.list);
    /* The cut has taken a batch that begins before the start of an empty store, or a follower is
     * behind the store. Only its leader may tell it to leave out what the store has: a first copy
     * may still be given up, and the producers come with the tail. */
    int64_t begin = p->role == PARTITION_LEADER ? partition_fixed_end(p) : p->tier.start_offset;
    if (err == ERR_NONE && log_end_offset(p->log) < partition_fixed_end(p))
        return anew(p, cut.reason, begin, fx);
    if (err != ERR_NONE || whole || !partition_is_mirrored(p) || log_size_bytes(p->log) == 0)
        return err;
    return anew(p, CUT_COMPACTED, MIN(start_offset, cut.offset), fx);
}

/* What a crash leaves of a compacted log may lack values, and has nothing more to cut. So it counts
 * as an unfinished copy meanwhile, which a follower begins anew (partition_purges.h), and a leader
 * when its source answers. If it ends up empty, it stays one: the source may have purged tombstones
 * for what other replicas have kept. */
static enum error_code cut_at(struct partition *p, struct cut cut, int64_t start_offset,
                              const char *event, struct partition_effects *fx)
{
    int64_t purged = log_purges(p->log).end_offset;
    bool compacts = log_is_compacted(p->log);
    bool notes = partition_is_mirrored(p) && compacts && purged <= cut.offset;
    enum error_code err = notes ? purges_store(p, cut.offset + 1) : ERR_NONE;
    if (err == ERR_NONE)
        err = cut_or_empty(p, cut, start_offset, event, fx);
    return err == ERR_NONE && notes && log_size_bytes(p->log) > 0 ? purges_store(p, purged) : err;
}

static enum error_code cut_after_end(struct partition *p, int64_t offset,
                                     struct partition_effects *fx)
{
    if (offset >= log_end_offset(p->log))
        return cut_empty_epochs(p, fx);
    /* Retention has passed that offset and emptied the store. A tier's start never goes back. */
    if (partition_is_mirrored(p) && !partition_tier_has_records(p) && offset < p->tier.end_offset)
        return anew(p, CUT_MIRROR_END, p->tier.end_offset, fx);
    return cut_at(p, (struct cut){CUT_MIRROR_END, .offset = offset}, log_start_offset(p->log),
                  "records after the mirror end are set aside", fx);
}

static enum error_code cut_at_mirror_end(struct partition *p, struct partition_effects *fx)
{
    const struct partition_mirroring *m = &p->state.mirror;
    int32_t epoch, latest = log_latest_epoch(p->log, nullptr);
    int64_t offset = m->end_offset, epoch_end;
    if (latest < 0 || latest >= m->own_epoch || MUTANT(MUTANT_MIRROR_NO_FAILBACK_CUT))
        return ERR_NONE;
    if (m->end_epoch >= 0) {
        log_epoch_end(p->log, m->end_epoch, &epoch, &epoch_end);
        offset = MIN(offset, epoch_end >= 0 ? epoch_end : log_start_offset(p->log));
    }
    return cut_after_end(p, offset, fx);
}

/* After `mirror back`, the source has these records under its own epochs and producer ids. */
static enum error_code cut_own_epochs(struct partition *p, struct partition_effects *fx)
{
    const struct partition_mirroring *m = &p->state.mirror;
    int32_t latest = log_latest_epoch(p->log, nullptr);
    int64_t start = log_start_offset(p->log);
    if (!partition_is_mirrored(p) || m->own_epoch == 0 || latest < m->own_epoch ||
        latest > m->end_epoch)
        return ERR_NONE;
    return start > m->end_offset ? anew(p, CUT_MIRROR_END, start, fx)
                                 : cut_after_end(p, m->end_offset, fx);
}

/* A replica may have copied more than the leader that found the records lost. They were never
 * committed. No leader may keep them, because replicas of older releases cut here in each epoch. */
static enum error_code cut_at_loss(struct partition *p, struct partition_effects *fx)
{
    const struct partition_mirroring *m = &p->state.mirror;
    struct batch_header h;
    if (m->lost_end_offset == 0 || m->lost_offset < log_start_offset(p->log) ||
        mirror_has_own_records(p) || log_find_header(p->log, m->lost_offset, &h) <= 0)
        return ERR_NONE;
    if (h.records_count == 0 || mirror_is_gap_marker(&h) ||
        batch_last_offset(&h) >= m->lost_end_offset)
        return ERR_NONE;
    return cut_off(p, (struct cut){CUT_LOST_RANGE, .offset = m->lost_offset},
                   "records in a lost range are set aside", fx);
}

/* Makes the cuts that the metadata orders. Every replica does, when a leader epoch begins. */
static enum error_code cut_as_ordered(struct partition *p, struct partition_effects *fx)
{
    enum error_code err = p->state.mirror.cuts ? cut_at_mirror_end(p, fx) : cut_own_epochs(p, fx);
    return err == ERR_NONE ? cut_at_loss(p, fx) : err;
}

static enum error_code cut_as_needed(struct partition *p, struct partition_effects *fx)
{
    const struct mirror_need *n = &p->mirror->cut;
    struct cut cut = n->kind == NEED_ANEW ? cut_all(p, CUT_SOURCE_PURGED, n->end_offset)
                                          : (struct cut){CUT_SOURCE_LOST, .offset = n->offset};
    /* An upload may have come in between. The next answer then stops the copy. */
    if (n->kind == NEED_NOTHING || cut_refusal(p, &cut) != nullptr)
        return ERR_NONE;
    if (n->kind == NEED_ANEW) {
        /* First, because after a crash an empty log does not tell that followers are stale. */
        int rc = log_purges_note(p->log, n->offset);
        if (rc != 0)
            return log_disk_error(p->log, "note purged records", rc);
        return anew(p, CUT_SOURCE_PURGED, n->end_offset, fx);
    }
    /* If the lost range is still noted, the epoch began for another reason. The metadata would not
     * name what is cut here. */
    if ((n->for_markers && p->state.mirror.lost_end_offset > n->offset) ||
        MUTANT(MUTANT_MIRROR_NEVER_CUTS))
        return ERR_NONE;
    return cut_at(p, cut, n->end_offset, "the source lost records, the mirror cuts them too", fx);
}

bool mirror_may_wait(const struct partition *p, const struct partition_state *state)
{
    const struct partition_mirroring *m = &state->mirror;
    if (m->cuts || m->lost_end_offset != 0 || (m->own_epoch > 0 && m->end_epoch >= m->own_epoch))
        return true;
    return state->leader == p->node_id &&
           (p->mirror->cut.kind != NEED_NOTHING ||
            p->mirror->purged_offset > log_purges(p->log).end_offset);
}

enum error_code mirror_before_following(struct partition *p, struct partition_effects *fx)
{
    *p->mirror = (struct partition_mirror){0};
    return cut_as_ordered(p, fx);
}

/* --- A new leader --- */

int64_t mirror_newest_ms(const struct partition *p)
{
    struct log_segments all = log_segments_from(p->log, 0);
    for (size_t i = all.count; i > 0; i--)
        if (all.items[i - 1]->max_timestamp >= 0)
            return all.items[i - 1]->max_timestamp;
    return partition_tier_newest_ms(p);
}

/* Where the epochs before the promotion end. The offset is -1 if neither the disk nor the store has
 * a record of them. */
static struct mirror_position copied_end(const struct partition *p)
{
    int32_t own_epoch = p->state.mirror.own_epoch;
    struct mirror_position at = {0};
    log_epoch_end(p->log, own_epoch - 1, &at.last_epoch, &at.offset);
    if (at.offset >= 0 || !partition_tier_has_records(p))
        return at;
    partition_tier_epoch_end(p, own_epoch - 1, &at.last_epoch, &at.offset);
    bool is_known = partition_tier_epoch_at(p, at.offset - 1) >= 0;
    return is_known ? at : (struct mirror_position){.offset = -1, .last_epoch = -1};
}

/* Call it before the leader's epoch is in the log. */
static int64_t own_offset(const struct partition *p)
{
    const struct partition_mirroring *m = &p->state.mirror;
    int64_t end = copied_end(p).offset;
    int32_t latest = log_latest_epoch(p->log, nullptr);
    if (end >= 0)
        return end;
    /* A log that has started over does not tell whose records came before it. */
    if (latest < 0 && m->end_offset >= 0 && log_start_offset(p->log) == log_end_offset(p->log))
        return MIN(m->end_offset, log_end_offset(p->log));
    return latest < 0 ? log_end_offset(p->log) : MIN(m->end_offset, log_first_epoch_start(p->log));
}

enum error_code mirror_before_leading(struct partition *p, const struct partition_state *before,
                                      struct partition_effects *fx)
{
    /* The sites have changed sides, so what the former source has told is void. */
    if (p->state.mirror.own_epoch != before->mirror.own_epoch)
        *p->mirror = (struct partition_mirror){0};
    bool mirrored = partition_is_mirrored(p), promoted = !mirrored && p->state.mirror.own_epoch > 0;
    p->unready = mirrored || promoted;
    enum error_code err = cut_as_ordered(p, fx);
    if (err == ERR_NONE && mirrored)
        err = cut_as_needed(p, fx);
    if (err != ERR_NONE)
        return err;
    p->mirror->cut.kind = NEED_NOTHING;
    p->mirror->purges_noted = false;
    p->mirror->purged_offset = log_size_bytes(p->log) == 0 ? log_purges(p->log).end_offset : 0;
    p->mirror->own_offset = promoted ? own_offset(p) : -1;
    if (mirrored && p->mirror->current_ms == 0)
        p->mirror->current_ms = MIN(mirror_newest_ms(p), p->state.mirror.wall_ms);
    return ERR_NONE;
}

static bool commits(const struct partition *p, int64_t producer_id)
{
    struct slice ids = p->state.mirror.commits;
    for (size_t at = 0; at + 8 <= ids.size; at += 8)
        if ((int64_t)wire_load(ids.data + at, 8) == producer_id)
            return true;
    return false;
}

/* The marker has the producer's next epoch, so that none of its batches comes after it. */
static enum error_code txn_end(struct partition *p, int64_t producer_id)
{
    const struct producer *of = map_find(&log_producers(p->log)->by_id, MAP_KEY(producer_id));
    struct control_record marker = {commits(p, producer_id) ? CONTROL_COMMIT : CONTROL_ABORT,
                                    MAX(of->coordinator_epoch, 0)};
    int64_t wall_ms = p->state.mirror.wall_ms, offset;
    struct buffer batch = {0};
    LOG_INFO("ending a transaction of the source",
             "topic=%s partition=%d producer_id=%lld first_offset=%lld result=%s", p->topic,
             p->index, (long long)producer_id, (long long)of->txn_first_offset,
             marker.type == CONTROL_COMMIT ? "commit" : "abort");
    batch_build_control(&batch, producer_id, (int16_t)(of->epoch + (of->epoch < INT16_MAX)),
                        &marker, wall_ms);
    enum error_code err =
        log_append(p->log, batch.data, batch.size, p->state.leader_epoch, wall_ms, &offset);
    buffer_deinit(&batch);
    return err;
}

enum error_code mirror_after_leading(struct partition *p, struct partition_effects *fx)
{
    const struct producers *ps = log_producers(p->log);
    enum error_code err = ERR_NONE;
    if (!p->unready)
        return ERR_NONE;
    for (size_t i = 0; err == ERR_NONE && i < ps->txns.count; i++) {
        struct producer_txn txn = ps->txns.items[i];
        if (txn.last_offset >= 0 || txn.first_offset >= p->mirror->own_offset ||
            MUTANT(MUTANT_MIRROR_NO_ABORT))
            continue;
        err = txn_end(p, txn.producer_id);
        fx->appended = true;
    }
    p->unready = err != ERR_NONE;
    return err;
}

bool partition_mirror_end(const struct partition *p, struct mirror_position *out)
{
    /* Without older epochs, the log was empty when it was promoted. */
    out->offset =
        p->mirror->own_offset >= 0 ? p->mirror->own_offset : log_first_epoch_start(p->log);
    out->last_epoch = copied_end(p).last_epoch;
    return p->role == PARTITION_LEADER && !p->unready && p->state.mirror.own_epoch > 0 &&
           out->offset >= 0 && p->high_watermark >= out->offset;
}
