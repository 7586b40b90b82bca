/* The thread for log.scrub.bytes.per.second. */
#include "replication/scrubber.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "replication/log/log_internal.h"
#include "replication/partition_internal.h"
#include "replication/replicas_internal.h"
#include "replication/scrub.h"

#define LOOK_MS 1000 /* pause between two searches for segments that are due */
/* After a search that finds nothing, one search is skipped for every LOOK_REPLICAS replicas. */
#define LOOK_REPLICAS 200
#define SLICE_MS      20 /* longest pause before `stopping` is checked again */

struct scrubber {
    struct replicas *replicas; /* constant */
    struct scrubber_options options;
    pthread_t thread;
    struct rest rest;
    _Atomic bool stopping;
    /* counts of the present pass */
    int64_t segments, bytes, damaged;
};

/* Whether the thread must stop reading, because the node stops or `r` was removed. A removed
 * replica's files stay on disk until this thread leaves them. `r` may be NULL. */
static bool must_stop(const struct scrubber *s, struct replica *r)
{
    bool removed = false;
    if (r != NULL) {
        mutex_lock(&r->lock);
        removed = ENTRY(r)->removed;
        mutex_unlock(&r->lock);
    }
    return removed || atomic_load(&s->stopping);
}

static void pause_us(const struct scrubber *s, struct replica *r, int64_t us)
{
    int64_t until_us = clock_monotonic_us() + us;
    while (!must_stop(s, r)) {
        int64_t left_us = MIN(until_us - clock_monotonic_us(), SLICE_MS * 1000);
        if (left_us <= 0)
            return;
        struct timespec pause = {.tv_nsec = left_us * 1000};
        nanosleep(&pause, NULL);
    }
}

/* --- One segment --- */

static struct log *log_of(struct replica *r) HOLDS(r->lock)
{
    return r->partition != NULL && !ENTRY(r)->removed ? partition_log(r->partition) : NULL;
}

static bool is_due(const struct scrubber *s, const struct log *log, const struct segment *seg)
{
    return seg->end_offset <= log->flushed_end_offset && seg->size > 0 &&
           (seg->scrubbed_ms == 0 ||
            clock_monotonic_ms() - seg->scrubbed_ms >= s->options.interval_ms);
}

/* The first closed segment that is due. NULL: there is none, or known damage has to be repaired
 * first. */
static struct segment *due_segment(const struct scrubber *s, struct replica *r) HOLDS(r->lock)
{
    const struct log *log = ENTRY(r)->damaged ? NULL : log_of(r);
    for (size_t i = 0; log != NULL && i + 1 < log->segments.count; i++)
        if (is_due(s, log, log->segments.items[i]))
            return log->segments.items[i];
    return NULL;
}

/* Returns a pinned segment that is due, or NULL. *size is how much of it to read. */
static struct segment *take_segment(const struct scrubber *s, struct replica *r, int64_t *size)
{
    mutex_lock(&r->lock);
    struct segment *seg = due_segment(s, r);
    if (seg != NULL) {
        seg->scrubbed_ms = clock_monotonic_ms();
        *size = seg->size;
        if (segment_pin(seg) != 0)
            seg = NULL;
    }
    mutex_unlock(&r->lock);
    return seg;
}

static int read_segment(struct scrubber *s, struct replica *r, struct segment *seg, int64_t size,
                        struct scrub_reading *reading)
{
    int64_t started_us = clock_monotonic_us();
    int rc;
    do {
        int64_t before = reading->position;
        rc = scrub_step(seg, reading, size);
        s->bytes += reading->position - before;
        seg->fs->uncache(seg->fs->arg, seg->log.file, before, reading->position - before);
        pause_us(s, r,
                 scrub_pause_us(reading->position, clock_monotonic_us() - started_us,
                                s->options.bytes_per_second));
    } while (rc > 0 && !must_stop(s, r));
    return MIN(rc, 0);
}

/* Whether the log still has this segment, with the same size. Otherwise the result of reading it
 * means nothing. The replica's lock is held. */
static bool is_current(const struct log *log, const struct segment *seg, int64_t size)
{
    if (log == NULL || seg->size != size)
        return false;
    for (size_t i = 0; i + 1 < log->segments.count; i++)
        if (log->segments.items[i] == seg)
            return true;
    return false;
}

bool replica_note_damage(struct replica *r, const struct segment *seg, int64_t size,
                         const struct scrub_reading *reading, int err)
{
    mutex_lock(&r->lock);
    bool damaged = is_current(log_of(r), seg, size);
    if (damaged) {
        ENTRY(r)->damaged = true;
        atomic_store(&ENTRY(r)->owner->scrub_now, true);
        ENTRY(r)->repair = (struct repair){.segment = seg->base_offset,
                                           .position = reading->position,
                                           .offset = reading->expected_offset};
    }
    mutex_unlock(&r->lock);
    if (!damaged)
        return false;
    LOG_ERROR("a cold segment is damaged",
              "segment=%s position=%" PRId64 " offset=%" PRId64
              " reason=\"%s\" next=\"it is repaired when another replica has the records\"",
              seg->path, reading->position, reading->expected_offset, strerror(-err));
    return true;
}

/* The whole segment is good, so its first readers need not check it (first_read.h). */
static void note_good(struct replica *r, struct segment *seg)
{
    mutex_lock(&r->lock);
    seg->unread_size = 0;
    mutex_unlock(&r->lock);
}

/* --- Repairing --- */

void replicas_mend(struct replicas *rs, struct uuid topic_id, int32_t partition, int64_t offset,
                   struct slice records)
{
    struct replica *r = replicas_find(rs, topic_id, partition);
    if (r == NULL)
        return;
    mutex_lock(&r->lock);
    struct repair *repair = &ENTRY(r)->repair;
    if (ENTRY(r)->damaged && repair->offset == offset && repair->records.size == 0)
        buffer_append_slice(&repair->records, records);
    mutex_unlock(&r->lock);
    replica_unref(r);
}

/* Finds and pins the damaged segment. Returns 1, 0 if the segment is gone and the damage with it,
 * or -errno. */
static int damaged_segment(struct replica *r, struct segment **out) HOLDS(r->lock)
{
    struct log *log = log_of(r);
    *out = NULL;
    for (size_t i = 0; log != NULL && i + 1 < log->segments.count; i++) {
        struct segment *seg = log->segments.items[i];
        if (seg->base_offset != ENTRY(r)->repair.segment)
            continue;
        int err = segment_pin(seg);
        *out = err == 0 ? seg : NULL;
        return err == 0 ? 1 : err;
    }
    return 0;
}

/* Writes the leader's records over the damage. The replica's lock is held, so that the segment is
 * not truncated meanwhile. Returns what repair_fit() returns, or -errno. */
static int64_t put_over(const struct repair *repair, struct segment *seg)
{
    int64_t size = repair_fit(seg, repair);
    if (size <= 0)
        return size;
    file_cache_wrote(seg->files, &seg->log);
    int err =
        fs_write_at(seg->fs, seg->log.file, repair->records.data, (size_t)size, repair->position);
    return err != 0 ? err : size;
}

/* Notes the result of a repair, unless other damage was found meanwhile. */
static void note_mended(struct replica *r, const struct repair *repair, bool damaged, bool hopeless)
{
    struct replica_entry *e = ENTRY(r);
    mutex_lock(&r->lock);
    if (e->damaged && e->repair.segment == repair->segment &&
        e->repair.position == repair->position) {
        e->damaged = damaged;
        e->repair.hopeless = hopeless;
    }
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
        LOG_WARN(
            "could not mend a cold segment",
            "segment=%s offset=%" PRId64 " reason=\"%s\" next=\"%s\"", seg != NULL ? seg->path : "",
            repair->offset, err == 0 ? "the leader's records do not fit" : strerror(-err),
            err == 0 ? "it is fetched again when another replica has the records" : "tried again");
}

void replica_mend(struct replica *r)
{
    struct replica_entry *e = ENTRY(r);
    struct segment *seg;
    mutex_lock(&r->lock);
    int found = damaged_segment(r, &seg);
    struct repair repair = e->repair;
    e->repair.records = (struct buffer){0};
    int64_t size = found > 0 ? put_over(&repair, seg) : found;
    mutex_unlock(&r->lock);
    /* Only the log file is synced here. Its indexes have not changed, and flushes sync them. */
    int err = size > 0 ? file_cache_sync(seg->files, &seg->log) : (int)size;
    if (err != 0 && err != -EBADMSG)
        dirs_suspect(e->owner, e->log_dir, err);
    if (size > 0) {
        seg->fs->uncache(seg->fs->arg, seg->log.file, repair.position, size);
        seg->scrubbed_ms = 0;
    }
    bool hopeless = found > 0 && size == 0;
    note_mended(r, &repair, hopeless || err != 0, hopeless);
    if (found != 0)
        log_mended(seg, &repair, size, err);
    if (seg != NULL)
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
        .hopeless = e->repair.hopeless,
        .since_report_ms = e->reported_ms == 0 ? INT64_MAX : now_ms - e->reported_ms,
        .since_asked_ms = e->repair.asked_ms == 0 ? INT64_MAX : now_ms - e->repair.asked_ms};
}

/* Does the next step for a replica that is known to be damaged. */
static void heal(struct replica *r)
{
    struct replica_entry *e = ENTRY(r);
    const struct replicas_callbacks *up = &e->owner->options.callbacks;
    int64_t now_ms = clock_monotonic_ms(), offset = 0;
    int32_t leader = -1;
    mutex_lock(&r->lock);
    enum scrub_next next = SCRUB_WAIT;
    if (e->damaged && log_of(r) != NULL) {
        struct scrub_view view = view_of(r, now_ms);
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
    if (next == SCRUB_LEAVE && up->replica_failed != NULL)
        up->replica_failed(up->arg, r->topic_id, r->index, true);
    if (next == SCRUB_ASK && up->fetch_for_repair != NULL)
        up->fetch_for_repair(up->arg, r->topic_id, r->index, leader, offset);
}

static void scrub_replica(struct scrubber *s, struct replica *r)
{
    struct scrub_reading reading = {0};
    struct segment *seg;
    int64_t size;
    while (!must_stop(s, r) && (seg = take_segment(s, r, &size)) != NULL) {
        reading.position = 0;
        reading.expected_offset = seg->base_offset;
        int err = read_segment(s, r, seg, size, &reading);
        s->segments++;
        if (err == -EBADMSG || err == -EIO)
            s->damaged += replica_note_damage(r, seg, size, &reading, err);
        else if (reading.position == size)
            note_good(r, seg);
        segment_unpin(seg);
    }
    buffer_deinit(&reading.chunk);
    heal(r);
}

/* --- All replicas --- */

struct due {
    const struct scrubber *scrubber;
    int replicas;
    /* Keys instead of references, which would keep the files of removed replicas. */
    VEC(struct replica_key) keys;
};

static void consider(void *arg, struct replica *r)
{
    struct due *due = arg;
    due->replicas++;
    mutex_lock(&r->lock);
    bool is = ENTRY(r)->damaged || due_segment(due->scrubber, r) != NULL;
    mutex_unlock(&r->lock);
    if (is)
        vec_push(&due->keys, replica_key(r->topic_id, r->index));
}

/* Returns how many searches to leave out. */
static int scrub_all(struct scrubber *s)
{
    struct due due = {.scrubber = s};
    int64_t started_ms = clock_monotonic_ms();
    s->segments = s->bytes = s->damaged = 0;
    replicas_each(s->replicas, consider, &due);
    FOR_EACH (key, due.keys.items, (ptrdiff_t)due.keys.count) {
        struct replica *r = replicas_find(s->replicas, key->topic_id, key->index);
        if (r != NULL)
            scrub_replica(s, r);
        replica_unref(r);
    }
    int skipped = due.keys.count > 0 ? 0 : due.replicas / LOOK_REPLICAS;
    vec_deinit(&due.keys);
    if (s->segments > 0)
        LOG_INFO("scrubbed",
                 "segments=%" PRId64 " bytes=%" PRId64 " damaged=%" PRId64 " ms=%" PRId64,
                 s->segments, s->bytes, s->damaged, clock_monotonic_ms() - started_ms);
    return skipped;
}

static void scrubber_run(void *arg)
{
    struct scrubber *s = arg;
    int skipped = 0;
    do {
        if (atomic_exchange(&s->replicas->scrub_now, false) || skipped-- == 0)
            skipped = scrub_all(s);
    } while (!rest_for(&s->rest, LOOK_MS));
}

struct scrubber *scrubber_start(struct replicas *rs, const struct scrubber_options *options)
{
    if (options->bytes_per_second <= 0)
        return NULL;
    struct scrubber *s = mem_zalloc(sizeof(*s));
    s->replicas = rs;
    s->options = *options;
    rest_init(&s->rest);
    CHECK(thread_start(&s->thread, &BACKGROUND, "scrubber", scrubber_run, s) == 0);
    return s;
}

void scrubber_stop(struct scrubber *s)
{
    if (s == NULL)
        return;
    atomic_store(&s->stopping, true);
    rest_end(&s->rest);
    pthread_join(s->thread, NULL);
    rest_deinit(&s->rest);
    free(s);
}
