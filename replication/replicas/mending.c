/* What is done about a damaged batch, from finding it until the leader's batches replace it. */
#include "replication/replicas/mending.h"

#include <errno.h>
#include <inttypes.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/log_doubt.h"
#include "replication/log/log_owner.h"
#include "replication/log/recovery/index_audit.h"
#include "replication/partition/partition_internal.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/scrubber.h"

/* If no other replica takes over in this time, a doubted log answers as well as it can. */
constexpr int DOUBTED_MS = 30000;
constexpr int RECENT_MS = 30000;

struct log *replica_log(struct replica *r)
{
    return r->partition != nullptr && !state_is_removed(ENTRY(r)->state)
               ? partition_log(r->partition)
               : nullptr;
}

bool replica_close_segment(struct replica *r, const struct segment *seg,
                           const struct scrub_reading *reading)
{
    struct log *log = replica_log(r);
    if (!scrub_is_current(log, seg, reading))
        return false;
    enum error_code err = seg == log_active_segment(log)
                              ? log_roll(log, log_end_offset(log), clock_wall_ms())
                              : ERR_NONE;
    if (err != ERR_NONE)
        LOG_WARN("could not close a damaged segment", "segment=%s error=%s", seg->path,
                 error_name(err));
    return err == ERR_NONE;
}

void replica_replay_from(struct replica *r, const struct segment *seg)
{
    LOG_WARN("rebuilding producers and transactions", "segment=%s", seg->path);
    if (log_replay_from(replica_log(r), seg, clock_wall_ms()) != ERR_NONE)
        replica_offline(ENTRY(r), "its producers could not be rebuilt");
}

bool replica_found_damage(struct replica *r, const struct segment *seg,
                          const struct scrub_reading *reading, int err)
{
    struct replica_entry *e = ENTRY(r);
    mutex_lock(&r->lock);
    /* One repair at a time. Readers run into the same damage again and again. */
    bool news = !replica_is_damaged(e) && replica_close_segment(r, seg, reading);
    if (news) {
        atomic_store(&e->owner->scrub_now, true);
        e->reported_ms = 0;
        buffer_deinit(&e->repair.records);
        e->repair = (struct repair){.segment = seg->base_offset,
                                    .position = reading->position,
                                    .offset = reading->expected_offset,
                                    .found_ms = clock_monotonic_ms(),
                                    .stage = REPAIR_PENDING};
    }
    mutex_unlock(&r->lock);
    if (news)
        LOG_ERROR("a cold segment is damaged",
                  "segment=%s position=%" PRId64 " offset=%" PRId64
                  " reason=\"%s\" next=\"it is repaired when another replica has the records\"",
                  seg->path, reading->position, reading->expected_offset, strerror(-err));
    return news;
}

/* --- Repairing --- */

void replicas_mend(struct replicas *rs, struct uuid topic_id, int32_t partition, int64_t offset,
                   struct slice records)
{
    struct replica *r = replicas_find(rs, topic_id, partition);
    if (r == nullptr)
        return;
    mutex_lock(&r->lock);
    struct repair *repair = &ENTRY(r)->repair;
    if (replica_is_damaged(ENTRY(r)) && repair->offset == offset && repair->records.size == 0)
        buffer_append_slice(&repair->records, records);
    mutex_unlock(&r->lock);
    replica_unref(r);
}

/* Finds and pins the damaged segment. Returns 1, 0 if the segment is gone and the damage with it,
 * or -errno. */
static int damaged_segment(struct replica *r, struct segment **out) HOLDS(r->lock)
{
    struct log *log = replica_log(r);
    *out = nullptr;
    if (log == nullptr)
        return 0;
    struct segment *seg = log_segment_at(log, ENTRY(r)->repair.segment);
    if (seg->base_offset != ENTRY(r)->repair.segment || seg == log_active_segment(log))
        return 0;
    int err = segment_pin(seg);
    *out = err == 0 ? seg : nullptr;
    return err == 0 ? 1 : err;
}

/* Whether the producer state or the transaction indexes may have been built from a wrong header.
 * Only recovery and truncations read headers for that, and only those of the last segments. */
static bool has_misled(const struct log *log, struct segment *seg, const struct repair *repair)
{
    struct batch_header own, right;
    bool replayed = seg->unchecked || log_segments_from(log, seg->base_offset).count <= 2;
    if (!replayed || segment_header_at(seg, repair->position, &own) <= 0 ||
        batch_header_decode(buffer_slice(&repair->records), &right) != 0)
        return false;
    return own.attributes != right.attributes || own.last_offset_delta != right.last_offset_delta ||
           own.producer_id != right.producer_id || own.producer_epoch != right.producer_epoch ||
           own.base_sequence != right.base_sequence;
}

/* Writes the leader's records over the damage. The replica's lock is held, so that the segment is
 * not truncated meanwhile. Returns what repair_fit() returns, or -errno. */
static int64_t put_over(const struct repair *repair, struct segment *seg)
{
    int64_t size = repair_fit(seg, repair);
    if (size <= 0)
        return size;
    int err =
        fs_write_at(seg->fs, seg->log.file, repair->records.data, (size_t)size, repair->position);
    file_cache_wrote(seg->files, &seg->log);
    return err != 0 ? err : size;
}

/* Notes the result of a repair, unless other damage was found meanwhile. */
static void note_mended(struct replica *r, const struct repair *repair, enum repair_stage stage)
{
    struct replica_entry *e = ENTRY(r);
    mutex_lock(&r->lock);
    if (e->state == REPLICA_ONLINE && replica_is_damaged(e) &&
        e->repair.segment == repair->segment && e->repair.position == repair->position)
        e->repair.stage = stage;
    mutex_unlock(&r->lock);
}

static void log_mended(const struct segment *seg, const struct repair *repair, int64_t size,
                       int err)
{
    if (err == 0 && size > 0)
        LOG_INFO("mended a cold segment",
                 "segment=%s position=%" PRId64 " offset=%" PRId64 " bytes=%" PRId64, seg->path,
                 repair->position, repair->offset, size);
    else
        LOG_WARN("could not mend a cold segment",
                 "segment=%s offset=%" PRId64 " reason=\"%s\" next=\"%s\"",
                 seg != nullptr ? seg->path : "", repair->offset,
                 err == 0 ? "the leader's records do not fit" : strerror(-err),
                 size < 0 ? "tried again"
                          : "it is fetched again when another replica has the records");
}

void replica_mend(struct replica *r)
{
    struct replica_entry *e = ENTRY(r);
    struct segment *seg;
    mutex_lock(&r->lock);
    loan_await_shown(e);
    int found = damaged_segment(r, &seg);
    struct repair repair = e->repair;
    e->repair.records = (struct buffer){0};
    struct log *log = replica_log(r);
    bool misled = found > 0 && has_misled(log, seg, &repair);
    int64_t size = found > 0 ? put_over(&repair, seg) : found;
    if (size > 0) {
        seg->suspect = true; /* it may have more damage, and wrong indexes */
        log_retry_compaction(log);
    }
    if (size > 0 && misled)
        replica_replay_from(r, seg);
    mutex_unlock(&r->lock);
    /* Only the log file is synced here. Its indexes have not changed, and flushes sync them. */
    int err = size > 0 ? SYNC(MENDED_SEGMENT, file_cache_settle(seg->files, &seg->log)) : (int)size;
    if (err != 0 && err != -EBADMSG)
        dirs_suspect(e->owner, e->log_dir, err);
    if (size > 0)
        seg->fs->uncache(seg->fs->arg, seg->log.file, repair.position, size);
    /* After a failed sync, no later one of this file counts. */
    bool hopeless = size > 0 ? err != 0 : found > 0 && size == 0;
    note_mended(r, &repair, hopeless ? REPAIR_HOPELESS : err != 0 ? REPAIR_PENDING : REPAIR_NONE);
    if (found != 0)
        log_mended(seg, &repair, size, err);
    if (seg != nullptr)
        segment_unpin(seg);
    buffer_deinit(&repair.records);
}

/* --- One replica --- */

static struct scrub_view view_of(struct replica *r, int64_t now_ms) HOLDS(r->lock)
{
    const struct replica_entry *e = ENTRY(r);
    const struct partition *p = r->partition;
    return (struct scrub_view){
        .node_id = p->node_id,
        .leader = p->state.leader,
        .isr = p->state.isr,
        .isr_count = p->state.isr_count,
        .replicas_count = p->state.replicas_count,
        .min_insync_replicas = p->config.min_insync_replicas,
        .hopeless = e->repair.stage == REPAIR_HOPELESS,
        .recent = now_ms - e->repair.found_ms < RECENT_MS,
        .since_report_ms = e->reported_ms == 0 ? INT64_MAX : now_ms - e->reported_ms,
        .since_asked_ms = e->repair.asked_ms == 0 ? INT64_MAX : now_ms - e->repair.asked_ms};
}

void replica_heal(struct replica *r)
{
    struct replica_entry *e = ENTRY(r);
    const struct replicas_callbacks *up = &e->owner->options.callbacks;
    int64_t now_ms = clock_monotonic_ms(), offset = 0;
    int32_t leader = -1;
    mutex_lock(&r->lock);
    enum scrub_next next = SCRUB_WAIT;
    if (replica_is_damaged(e) && replica_log(r) != nullptr) {
        struct log *log = replica_log(r);
        /* No leader gives out what is below the log start. */
        if (e->repair.offset < log_start_offset(log))
            e->repair.stage = REPAIR_HOPELESS;
        struct scrub_view view = view_of(r, now_ms);
        if (view.replicas_count == 1 || now_ms - e->repair.found_ms > DOUBTED_MS)
            log_end_doubt(log);
        next = e->repair.records.size > 0 ? SCRUB_MEND : scrub_decide(&view);
        leader = view.leader;
        offset = e->repair.offset;
    }
    if (next == SCRUB_LEAVE)
        e->reported_ms = now_ms;
    if (next == SCRUB_ASK)
        e->repair.asked_ms = now_ms;
    mutex_unlock(&r->lock);
    if (next == SCRUB_MEND)
        replica_mend(r);
    if (next == SCRUB_LEAVE && up->replica_failed != nullptr)
        up->replica_failed(up->arg, r->topic_id, r->index, true);
    if (next == SCRUB_ASK && up->fetch_for_repair != nullptr)
        up->fetch_for_repair(up->arg, r->topic_id, r->index, leader, offset);
}
