/* Decides which old segments are deleted, and removes their files later. */
#include <errno.h>
#include <inttypes.h>

#include "proto/base/logging.h"
#include "proto/base/waiting.h"
#include "replication/log/log_internal.h"
#include "replication/log/log_journal.h"
#include "replication/log/log_tail.h"

int log_delete_first(struct log *log, int64_t now_ms)
{
    struct segment *seg = log->segments.items[0];
    /* While the mark is there, a replay would make the segment again. */
    int err = seg->journaled || log->leaves_journal ? log_leave_journal(log) : 0;
    if (err == 0)
        err = segment_rename_deleted(seg);
    if (err != 0)
        return err;
    vec_remove(&log->segments, 0);
    struct log_deleted deleted = {seg, log_time_after(now_ms, log->config.file_delete_delay_ms)};
    vec_push(&log->deleted, deleted);
    return 0;
}

struct log_limits log_local_limits(const struct log_config *c)
{
    const struct log_tier_config *t = &c->tier;
    return (struct log_limits){
        c->delete_enabled && t->local_ms == c->retention_ms ? -1 : t->local_ms,
        c->delete_enabled && t->local_bytes == c->retention_bytes ? -1 : t->local_bytes, true};
}

/* How much of the log stays on this disk. */
static struct log_limits limits_of(const struct log_config *config)
{
    if (config->tier.enabled)
        return (struct log_limits){config->tier.local_ms, config->tier.local_bytes, true};
    return config->delete_enabled
               ? (struct log_limits){config->retention_ms, config->retention_bytes, false}
               : (struct log_limits){-1, -1, false};
}

/* A record from the future does not keep a segment on the disk that the store has, too. */
static int64_t age_of(const struct log *log, const struct segment *seg, int64_t now_ms)
{
    int64_t newest_ms = segment_newest_ms(seg);
    return now_ms -
           (log->config.tier.enabled && newest_ms > now_ms ? segment_written_ms(seg) : newest_ms);
}

bool log_may_expire(const struct log_config *c, int64_t end_offset, int64_t now_ms)
{
    if (c->has_delayed && end_offset > c->delayed_offset)
        return false;
    return c->retention_from_ms == 0 || now_ms - c->retention_from_ms > c->retention_ms;
}

static bool is_expired(const struct log *log, const struct segment *seg, int64_t now_ms,
                       struct log_limits limits)
{
    if (limits.ms < 0 || age_of(log, seg, now_ms) <= limits.ms)
        return false;
    return limits.is_local || log_may_expire(&log->config, seg->end_offset, now_ms);
}

static const char *reason_to_go(const struct log *log, const struct segment *seg, int64_t now_ms,
                                int64_t size_bytes, struct log_limits limits)
{
    if (seg->end_offset <= log->start_offset)
        return "start";
    if (is_expired(log, seg, now_ms, limits))
        return "time";
    if (limits.bytes >= 0 && size_bytes - seg->size >= limits.bytes)
        return "size";
    return nullptr;
}

int64_t log_due_end(const struct log *log, struct log_limits limits, int64_t now_ms, bool rolls)
{
    int64_t size_bytes = limits.bytes >= 0 ? log_size_bytes(log) : 0;
    /* A log that has enough bytes would not keep any segment before its first one. */
    bool has_enough = limits.bytes >= 0 && size_bytes >= limits.bytes;
    int64_t end_offset = has_enough ? log_first_base_offset(log) : 0;
    FOR_EACH (seg, log->segments.items, log->segments.count - 1) {
        if (reason_to_go(log, *seg, now_ms, size_bytes, limits) == nullptr)
            return end_offset;
        size_bytes -= (*seg)->size;
        end_offset = (*seg)->end_offset;
    }
    const struct segment *active = log_active(log);
    bool all =
        rolls && (active->size == 0 ? limits.ms >= 0 : is_expired(log, active, now_ms, limits));
    return all ? active->end_offset : end_offset;
}

/* Begins a new segment if segment.ms has passed, or if all records of the active one are past
 * retention or below the log start. */
static void roll_if_old(struct log *log, int64_t now_ms)
{
    struct segment *active = log_active(log);
    if (active->size == 0)
        return;
    int64_t since = active->created_ms;
    if (active->first_timestamp >= 0 && active->first_timestamp < since)
        since = active->first_timestamp;
    bool expired = is_expired(log, active, now_ms, limits_of(&log->config));
    int64_t age_ms = log_segment_age_max_ms(log);
    if (log->config.compact_enabled) /* the active segment is never compacted */
        age_ms = MIN(age_ms, log->config.max_compaction_lag_ms);
    if (now_ms - since > age_ms || expired || active->end_offset <= log->start_offset)
        if (log_roll(log, log_end_offset(log), now_ms) != ERR_NONE)
            LOG_WARN("could not roll segment", "dir=%s", log->dir);
}

int log_retain(struct log *log, int64_t now_ms, int64_t end_offset_max, struct log_expiry expiry)
{
    if (log->failed)
        return 0;
    if (expiry.producers)
        producers_expire(&log->producers, now_ms, log->config.producer_id_expiration_ms);
    roll_if_old(log, now_ms);
    int64_t size_bytes = log_size_bytes(log);
    struct log_limits limits = limits_of(&log->config);
    limits.ms = expiry.records ? limits.ms : -1;
    int gone = 0;
    while (log->segments.count > 1) {
        const struct segment *seg = log->segments.items[0];
        int64_t size = seg->size, base = seg->base_offset;
        const char *reason = reason_to_go(log, seg, now_ms, size_bytes, limits);
        if (reason == nullptr || seg->end_offset > end_offset_max ||
            seg->end_offset > log->flushed_end_offset)
            break;
        if (log->config.tier.enabled)
            log_tail_keep_producers(log, log->segments.items[1]->base_offset);
        int err = log_delete_first(log, now_ms);
        if (err != 0) {
            (void)log_disk_error(log, "delete segment", err);
            break;
        }
        LOG_INFO("deleted segment", "dir=%s base=%" PRId64 " bytes=%" PRId64 " reason=%s", log->dir,
                 base, size, reason);
        size_bytes -= size;
        gone++;
        /* Readers may come during the next sync. */
        int64_t first = log->segments.items[0]->base_offset;
        log->start_offset = MAX(log->start_offset, first);
        epochs_truncate_start(&log->epochs, log->start_offset);
    }
    if (gone > 0)
        log_remove_snapshots(log, 0, log->segments.items[0]->base_offset);
    return gone;
}

void log_remove_deleted(struct log *log, int64_t now_ms)
{
    for (size_t i = 0; i < log->deleted.count;) {
        struct log_deleted *deleted = &log->deleted.items[i];
        /* The removal must not be delayed because the clock went back. */
        deleted->remove_at_ms =
            MIN(deleted->remove_at_ms, log_time_after(now_ms, log->config.file_delete_delay_ms));
        if (deleted->remove_at_ms > now_ms) {
            i++;
            continue;
        }
        struct segment *seg = deleted->segment;
        vec_remove(&log->deleted, i);
        bool unlocked = waiting_begin(WAITING_SURELY);
        if (segment_remove_deleted(seg) != 0)
            LOG_WARN("could not remove a deleted segment",
                     "segment=%s next=\"it is deleted at the next start\"", seg->path);
        segment_unref(seg);
        waiting_end(unlocked);
    }
}
