/* What a leader of a mirrored or promoted partition does when its epoch begins, and which batches
 * of clients it takes: see partition_mirror.h. */
#include "replication/partition/partition_mirror.h"

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/records.h"
#include "replication/log/cleanup/log_purges.h"
#include "replication/log/log_internal.h"
#include "replication/log/log_txn.h"
#include "replication/log/recovery/log_aside.h"
#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_purges.h"

/* --- Cuts --- */

/* Removes the records from `offset` on. With anew_offset not -1 all go, and the log begins
 * there. */
static enum error_code cut_off(struct partition *p, int64_t offset, int64_t anew_offset,
                               const char *event, struct partition_effects *fx)
{
    char aside[FS_PATH_MAX];
    int64_t first = log_first_base_offset(p->log);
    bool all = anew_offset >= 0 || offset <= first;
    enum error_code err = log_set_aside(p->log, all ? first : offset, aside);
    if (err != ERR_NONE)
        return err;
    LOG_WARN(event, "topic=%s partition=%d offset=%lld end=%lld kept=%s", p->topic, p->index,
             (long long)(anew_offset >= 0 ? anew_offset : offset),
             (long long)log_end_offset(p->log), aside);
    fx->cut = true;
    fx->cut_to = all ? 0 : offset;
    err = all ? log_truncate_fully(p->log, anew_offset >= 0 ? anew_offset : offset)
              : log_truncate(p->log, offset, p->state.mirror.wall_ms);
    p->high_watermark =
        MAX(MIN(p->high_watermark, log_end_offset(p->log)), log_start_offset(p->log));
    p->mirror.source_start_offset = p->mirror.begun_offset = 0;
    p->mirror.lasting = (struct mirror_lasting){0};
    return err;
}

static enum error_code anew(struct partition *p, int64_t start_offset, struct partition_effects *fx)
{
    return cut_off(p, start_offset, start_offset, "a mirror copies a log anew", fx);
}

/* Compaction may have removed older values in favor of records that are cut, or whose commit is
 * cut. A log that follows gets them again, from start_offset on. */
static enum error_code cut_or_empty(struct partition *p, int64_t offset, int64_t start_offset,
                                    const char *event, struct partition_effects *fx)
{
    int64_t cleaned = log_cleaned_offset(p->log), start = log_start_offset(p->log);
    enum error_code err = cut_off(p, offset, -1, event, fx);
    bool whole =
        offset >= MAX(cleaned, start) && producers_first_open(&p->log->producers) >= cleaned;
    if (err != ERR_NONE || whole || !partition_is_mirrored(p) || log_size_bytes(p->log) == 0)
        return err;
    return anew(p, MIN(start_offset, offset), fx);
}

/* What a crash leaves of a compacted log may lack values, and has nothing more to cut. So it counts
 * as an unfinished copy meanwhile, which a follower begins anew (partition_purges.h). */
static enum error_code cut_at(struct partition *p, int64_t offset, int64_t start_offset,
                              const char *event, struct partition_effects *fx)
{
    int64_t purged = log_purges(p->log).end_offset;
    bool notes = partition_is_mirrored(p) && log_cleaned_offset(p->log) > 0 && purged <= offset;
    enum error_code err = notes ? purges_store(p, offset + 1) : ERR_NONE;
    if (err == ERR_NONE)
        err = cut_or_empty(p, offset, start_offset, event, fx);
    return err == ERR_NONE && notes ? purges_store(p, purged) : err;
}

static enum error_code cut_at_mirror_end(struct partition *p, struct partition_effects *fx)
{
    const struct partition_mirroring *m = &p->state.mirror;
    int32_t epoch, latest = log_latest_epoch(p->log, NULL);
    int64_t offset = MIN(m->end_offset, log_end_offset(p->log)), epoch_end;
    if (latest < 0 || latest >= m->own_epoch || MUTANT(MUTANT_MIRROR_NO_FAILBACK_CUT))
        return ERR_NONE;
    if (m->end_epoch >= 0) {
        log_epoch_end(p->log, m->end_epoch, &epoch, &epoch_end);
        offset = MIN(offset, epoch_end >= 0 ? epoch_end : log_start_offset(p->log));
    }
    if (offset == log_end_offset(p->log)) /* only epochs without records go */
        return log_truncate(p->log, offset, m->wall_ms);
    return cut_at(p, offset, log_start_offset(p->log), "records after the mirror end are set aside",
                  fx);
}

/* After `mirror back`, the source has these records under its own epochs and producer ids. */
static enum error_code cut_own_epochs(struct partition *p, struct partition_effects *fx)
{
    const struct partition_mirroring *m = &p->state.mirror;
    int32_t latest = log_latest_epoch(p->log, NULL);
    if (!partition_is_mirrored(p) || m->own_epoch == 0 || latest < m->own_epoch ||
        latest > m->end_epoch)
        return ERR_NONE;
    if (m->end_offset >= log_end_offset(p->log)) /* only epochs without records go */
        return log_truncate(p->log, log_end_offset(p->log), m->wall_ms);
    if (log_start_offset(p->log) > m->end_offset)
        return anew(p, log_start_offset(p->log), fx);
    return cut_at(p, m->end_offset, log_start_offset(p->log),
                  "records after the mirror end are set aside", fx);
}

/* A replica may have copied more than the leader that found the records lost. They were never
 * committed, and the others have empty batches there. */
static enum error_code cut_at_loss(struct partition *p, struct partition_effects *fx)
{
    const struct partition_mirroring *m = &p->state.mirror;
    struct log *log = p->log;
    struct batch_header h;
    int64_t position;
    if (m->lost_end_offset == 0 || m->lost_offset < log_start_offset(log) ||
        m->lost_offset >= log_end_offset(log))
        return ERR_NONE;
    struct segment *seg = log->segments.items[log_segment_floor(log, m->lost_offset)];
    if (segment_find(seg, m->lost_offset, &position, &h) <= 0 || h.records_count == 0 ||
        mirror_is_gap_marker(&h) || batch_last_offset(&h) >= m->lost_end_offset)
        return ERR_NONE;
    /* After a failover before the range was filled, this cluster has written there. */
    if (!partition_is_mirrored(p) && h.leader_epoch >= m->own_epoch)
        return ERR_NONE;
    return cut_off(p, m->lost_offset, -1, "records in a lost range are set aside", fx);
}

enum error_code mirror_cut(struct partition *p, struct partition_effects *fx)
{
    enum error_code err = p->state.mirror.cuts ? cut_at_mirror_end(p, fx) : cut_own_epochs(p, fx);
    return err == ERR_NONE ? cut_at_loss(p, fx) : err;
}

static enum error_code cut_as_needed(struct partition *p, struct partition_effects *fx)
{
    const struct mirror_need *n = &p->mirror.cut;
    if ((n->kind == NEED_ANEW ? n->end_offset : n->offset) < partition_fixed_end(p))
        return ERR_NONE; /* an upload came in between; the next answer stops the copy */
    if (n->kind == NEED_ANEW) {
        /* First, because after a crash an empty log does not tell that followers are stale. */
        int rc = log_purges_note(p->log, n->offset);
        if (rc != 0)
            return log_disk_error(p->log, "note purged records", rc);
        p->mirror.purged_offset = n->offset;
        return anew(p, n->end_offset, fx);
    }
    if (n->kind != NEED_CUT || MUTANT(MUTANT_MIRROR_NEVER_CUTS))
        return ERR_NONE;
    /* The epoch began for another reason. Followers would keep what is before the lost range. */
    if (n->for_markers && p->state.mirror.lost_end_offset > 0)
        return ERR_NONE;
    return cut_at(p, n->offset, n->end_offset, "the source lost records, the mirror cuts them too",
                  fx);
}

/* --- A new leader --- */

static int64_t newest_ms(const struct log *log)
{
    for (size_t i = log->segments.count; i > 0; i--)
        if (log->segments.items[i - 1]->max_timestamp >= 0)
            return log->segments.items[i - 1]->max_timestamp;
    return 0;
}

/* Call it before the leader's epoch is in the log. */
static int64_t own_offset(const struct partition *p)
{
    const struct partition_mirroring *m = &p->state.mirror;
    int32_t epoch;
    int64_t end;
    if (log_latest_epoch(p->log, NULL) < m->own_epoch)
        return log_end_offset(p->log);
    log_epoch_end(p->log, m->own_epoch - 1, &epoch, &end);
    return end >= 0 ? end : MIN(m->end_offset, log_first_epoch_start(p->log));
}

enum error_code mirror_before_leading(struct partition *p, struct partition_effects *fx)
{
    bool mirrored = partition_is_mirrored(p), promoted = !mirrored && p->state.mirror.own_epoch > 0;
    p->mirror.unready = mirrored || promoted;
    enum error_code err = mirror_cut(p, fx);
    if (err == ERR_NONE && mirrored)
        err = cut_as_needed(p, fx);
    if (err != ERR_NONE)
        return err;
    p->mirror.cut.kind = NEED_NOTHING;
    p->mirror.own_offset = promoted ? own_offset(p) : -1;
    if (mirrored && p->mirror.current_ms == 0)
        p->mirror.current_ms = MIN(newest_ms(p->log), p->state.mirror.wall_ms);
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
    const struct producer *of = map_find(&p->log->producers.by_id, MAP_KEY(producer_id));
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
    const struct producers *ps = &p->log->producers;
    enum error_code err = ERR_NONE;
    if (!p->mirror.unready)
        return ERR_NONE;
    for (size_t i = 0; err == ERR_NONE && i < ps->txns.count; i++) {
        struct producer_txn txn = ps->txns.items[i];
        if (txn.last_offset >= 0 || txn.first_offset >= p->mirror.own_offset ||
            MUTANT(MUTANT_MIRROR_NO_ABORT))
            continue;
        err = txn_end(p, txn.producer_id);
        fx->appended = true;
    }
    p->mirror.unready = err != ERR_NONE;
    return err;
}

bool partition_mirror_end(const struct partition *p, struct mirror_position *out)
{
    int64_t end;
    /* Without older epochs, the log was empty when it was promoted. */
    out->offset = p->mirror.own_offset >= 0 ? p->mirror.own_offset : log_first_epoch_start(p->log);
    log_epoch_end(p->log, p->state.mirror.own_epoch - 1, &out->last_epoch, &end);
    return p->role == PARTITION_LEADER && !p->mirror.unready && p->state.mirror.own_epoch > 0 &&
           out->offset >= 0 && p->high_watermark >= out->offset;
}

/* --- Batches of clients --- */

enum error_code mirror_check_append(const struct partition *p, const struct batch_header *h)
{
    enum partition_writers writers = p->state.mirror.writers;
    if (writers == WRITERS_SOURCE)
        return ERR_POLICY_VIOLATION;
    bool soon = writers == WRITERS_SOURCE_LAST || p->mirror.unready ||
                (writers == WRITERS_TRANSACTIONS && !batch_is_transactional(h));
    return soon ? ERR_NOT_ENOUGH_REPLICAS : ERR_NONE; /* clients try again after this one */
}

static bool is_in_log(struct log *log, const struct batch_header *h, int64_t offset)
{
    struct batch_header found;
    int64_t position;
    return offset >= log_first_base_offset(log) &&
           segment_find(log->segments.items[log_segment_floor(log, offset)], offset, &position,
                        &found) > 0 &&
           found.base_offset == offset && found.base_timestamp == h->base_timestamp;
}

/* A producer's first batch for a partition has sequence number 0. One that has moved here from the
 * source goes on with its numbers, or repeats a batch that is in the log. */
bool mirror_is_other_producer(struct partition *p, const struct batch_header *h,
                              enum log_producer_check check, int64_t duplicate_offset)
{
    int64_t own = p->state.mirror.own_epoch > 0 ? p->mirror.own_offset : -1;
    if (own <= 0 || check == PRODUCER_OK || h->base_sequence != 0 ||
        MUTANT(MUTANT_MIRROR_TRUSTS_STATE))
        return false;
    if (check == PRODUCER_DUPLICATE)
        return duplicate_offset < own && !is_in_log(p->log, h, duplicate_offset);
    return log_producer_last_offset(p->log, h->producer_id) < own &&
           log_txn_marker(p->log, h->producer_id) < own;
}
