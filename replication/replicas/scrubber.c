/* The thread that reads segments again: suspects at once, the others at
 * log.scrub.bytes.per.second. */
#include "replication/replicas/scrubber.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "replication/log/log_doubt.h"
#include "replication/log/log_owner.h"
#include "replication/log/recovery/index_audit.h"
#include "replication/log/summary.h"
#include "replication/replicas/mending.h"
#include "replication/replicas/replicas_internal.h"

constexpr int LOOK_MS = 1000; /* pause between two searches for segments that are due */
/* After a search that finds nothing, one search is skipped for every LOOK_REPLICAS replicas. */
constexpr int LOOK_REPLICAS = 200;
constexpr int SLICE_MS = 20;   /* longest pause before `stopping` is checked again */
constexpr int URGENT_MS = 200; /* pause between two steps of a repair */

struct scrubber {
    struct replicas *replicas; /* constant */
    struct scrubber_options options;
    pthread_t thread;
    struct rest rest;
    _Atomic bool stopping;
    struct replica_keys urgent; /* replicas that are damaged or have a suspect segment */
    int64_t urgent_ms;          /* when they are served next */
    /* counts of the present pass */
    int64_t segments, bytes, damaged;
};

static void serve_urgent(struct scrubber *s);

/* Whether the thread must stop reading, because the node stops or `r` was removed. A removed
 * replica's files stay on disk until this thread leaves them. `r` may be NULL. */
static bool must_stop(const struct scrubber *s, struct replica *r)
{
    bool removed = false;
    if (r != nullptr) {
        mutex_lock(&r->lock);
        removed = state_is_removed(ENTRY(r)->state);
        mutex_unlock(&r->lock);
    }
    return removed || atomic_load(&s->stopping);
}

/* A pass may take days, and repairs do not wait for it. */
static void pause_us(struct scrubber *s, struct replica *r, int64_t us)
{
    int64_t until_us = clock_monotonic_us() + us;
    while (!must_stop(s, r)) {
        serve_urgent(s);
        int64_t left_us = MIN(until_us - clock_monotonic_us(), SLICE_MS * 1000);
        if (left_us <= 0)
            return;
        struct timespec pause = {.tv_nsec = left_us * 1000};
        nanosleep(&pause, nullptr);
    }
}

/* --- One segment --- */

/* A segment that this process writes is first read when it is closed, or after the interval. */
static bool is_due(const struct scrubber *s, const struct log *log, struct segment *seg)
{
    bool active = seg == log_active_segment(log);
    if (seg->size == 0 || (!active && seg->end_offset > log_flushed_end_offset(log)))
        return false;
    if (active && seg->scrubbed_ms == 0 && !seg->inherited)
        seg->scrubbed_ms = clock_monotonic_ms();
    return seg->scrubbed_ms == 0 ||
           clock_monotonic_ms() - seg->scrubbed_ms >= s->options.interval_ms;
}

/* The first segment from `from` on that is a suspect, or that is due. NULL: there is none, or known
 * damage has to be repaired first. */
static struct segment *next_segment(const struct scrubber *s, struct replica *r, bool urgent,
                                    int64_t from) HOLDS(r->lock)
{
    const struct log *log = replica_is_damaged(ENTRY(r)) ? nullptr : replica_log(r);
    struct segment *seg = log != nullptr ? log_segment_at(log, from) : nullptr;
    for (; seg != nullptr; seg = log_segment_after(log, seg)) {
        if (seg->base_offset >= from && (urgent ? seg->suspect : is_due(s, log, seg)))
            return seg;
    }
    return nullptr;
}

struct visit {
    struct replica *r;
    bool urgent; /* it is read without pauses */
    struct segment *seg;
    bool active;
    int32_t index_interval_bytes;
    struct scrub_reading reading;
    struct index_audit audit;
};

/* Pins the next segment. Returns false if there is none. */
static bool visit_begin(const struct scrubber *s, struct visit *v, int64_t from)
{
    mutex_lock(&v->r->lock);
    struct segment *seg = v->seg = next_segment(s, v->r, v->urgent, from);
    bool pinned = seg != nullptr && segment_pin(seg) == 0;
    if (pinned) {
        const struct log *log = replica_log(v->r);
        seg->scrubbed_ms = clock_monotonic_ms();
        v->active = seg == log_active_segment(log);
        v->index_interval_bytes = log_config_of(log)->index_interval_bytes;
        v->reading =
            (struct scrub_reading){.expected_offset = seg->base_offset, .audit = &v->audit};
        scrub_begin(&v->reading, log, seg);
        index_audit_init(&v->audit, seg);
    }
    mutex_unlock(&v->r->lock);
    return pinned;
}

static int read_segment(struct scrubber *s, struct visit *v)
{
    struct segment *seg = v->seg;
    struct scrub_reading *reading = &v->reading;
    int64_t started_us = clock_monotonic_us();
    int rc = index_audit_load(&v->audit);
    while (rc >= 0 && reading->position < reading->size && !must_stop(s, v->r)) {
        int64_t before = reading->position;
        disk_background_begin();
        rc = scrub_step(seg, reading, reading->size);
        disk_background_end();
        s->bytes += reading->position - before;
        if (!v->urgent && !v->active && reading->position > before) /* others are being read */
            seg->fs->uncache(seg->fs->arg, seg->log.file, before, reading->position - before);
        if (!v->urgent)
            pause_us(s, v->r,
                     scrub_pause_us(reading->position, clock_monotonic_us() - started_us,
                                    s->options.bytes_per_second));
    }
    return MIN(rc, 0);
}

static void rebuild_indexes(struct visit *v)
{
    struct segment *made = nullptr;
    mutex_lock(&v->r->lock);
    bool closed = replica_close_segment(v->r, v->seg, &v->reading);
    int64_t size = v->seg->size;
    mutex_unlock(&v->r->lock);
    if (!closed)
        return;
    LOG_WARN("rebuilding indexes", "segment=%s", v->seg->path);
    int err = index_rebuild(v->seg, size, v->index_interval_bytes, &made);
    mutex_lock(&v->r->lock);
    bool current = scrub_is_current(replica_log(v->r), v->seg, &v->reading);
    if (err == 0 && current)
        err = index_rebuild_swap(replica_log(v->r), v->seg, made);
    mutex_unlock(&v->r->lock);
    if (err != 0 && current)
        LOG_WARN("could not rebuild indexes", "segment=%s reason=\"%s\"", v->seg->path,
                 strerror(-err));
    if (segment_remove(made) != 0)
        LOG_WARN("could not remove unfinished indexes", "segment=%s", v->seg->path);
    segment_unref(made);
}

static void finish_indexes(struct replica *r, const struct segment *seg) HOLDS(r->lock)
{
    if (log_finish_indexes(replica_log(r), seg) != ERR_NONE)
        replica_offline(ENTRY(r), "its indexes could not be written");
}

static void note_good(struct visit *v)
{
    struct segment *seg = v->seg;
    index_audit_end(&v->audit);
    if (v->audit.wrong)
        rebuild_indexes(v);
    mutex_lock(&v->r->lock);
    struct log *log = replica_log(v->r);
    if (scrub_is_current(log, seg, &v->reading) && !replica_is_damaged(ENTRY(v->r))) {
        seg->suspect = seg->unchecked = false;
        if (v->audit.txns_wrong)
            replica_replay_from(v->r, seg);
        else if (!v->active && seg->offsets.hidden)
            finish_indexes(v->r, seg);
        else if (!v->active && !v->audit.wrong && !seg->summarized &&
                 segment_indexes_are_stored(seg))
            summary_store(log, seg);
    }
    mutex_unlock(&v->r->lock);
}

/* --- One replica --- */

static void scrub_replica(struct scrubber *s, struct replica *r, bool urgent)
{
    struct visit v = {.r = r, .urgent = urgent};
    for (int64_t from = 0; !must_stop(s, r) && visit_begin(s, &v, from);) {
        int err = read_segment(s, &v);
        s->segments++;
        if (err == -EBADMSG || err == -EIO)
            s->damaged += replica_found_damage(r, v.seg, &v.reading, err);
        else if (err == 0 && v.reading.position == v.reading.size)
            note_good(&v);
        from = v.seg->base_offset + 1;
        index_audit_deinit(&v.audit);
        scrub_reading_deinit(&v.reading);
        segment_unpin(v.seg);
    }
}

/* --- All replicas --- */

/* Also ends the doubts about a log that has nothing left to repair. */
static bool is_urgent(const struct scrubber *s, struct replica *r)
{
    mutex_lock(&r->lock);
    struct log *log = replica_log(r);
    bool urgent =
        log != nullptr && (replica_is_damaged(ENTRY(r)) || next_segment(s, r, true, 0) != nullptr);
    urgent = urgent || loan_hides(ENTRY(r)); /* that is not known now */
    if (log != nullptr && !urgent)
        log_end_doubt(log);
    mutex_unlock(&r->lock);
    return urgent;
}

static void consider_urgent(void *arg, struct replica *r)
{
    struct scrubber *s = arg;
    if (is_urgent(s, r))
        vec_push(&s->urgent.keys, replica_key(r->topic_id, r->index));
}

static void serve_urgent(struct scrubber *s)
{
    if (clock_monotonic_ms() < s->urgent_ms)
        return;
    if (atomic_exchange(&s->replicas->scrub_now, false)) {
        vec_clear(&s->urgent.keys);
        replicas_each(s->replicas, consider_urgent, s);
    }
    size_t kept = 0;
    FOR_EACH (key, s->urgent.keys.items, (ptrdiff_t)s->urgent.keys.count) {
        struct replica *r = replicas_find(s->replicas, key->topic_id, key->index);
        if (r == nullptr)
            continue;
        scrub_replica(s, r, true);
        replica_heal(r);
        if (is_urgent(s, r))
            s->urgent.keys.items[kept++] = *key;
        replica_unref(r);
    }
    s->urgent.keys.count = kept;
    s->urgent_ms = clock_monotonic_ms() + URGENT_MS;
}

struct due {
    const struct scrubber *scrubber;
    int replicas;
    struct replica_keys found;
};

static void consider(void *arg, struct replica *r)
{
    struct due *due = arg;
    due->replicas++;
    mutex_lock(&r->lock);
    bool is = next_segment(due->scrubber, r, false, 0) != nullptr;
    mutex_unlock(&r->lock);
    if (is)
        vec_push(&due->found.keys, replica_key(r->topic_id, r->index));
}

/* Returns how many searches to leave out. */
static int scrub_all(struct scrubber *s)
{
    struct due due = {.scrubber = s};
    int64_t started_ms = clock_monotonic_ms();
    s->segments = s->bytes = s->damaged = 0;
    replicas_each(s->replicas, consider, &due);
    FOR_EACH (key, due.found.keys.items, (ptrdiff_t)due.found.keys.count) {
        struct replica *r = replicas_find(s->replicas, key->topic_id, key->index);
        if (r != nullptr)
            scrub_replica(s, r, false);
        replica_unref(r);
    }
    int skipped = due.found.keys.count > 0 ? 0 : due.replicas / LOOK_REPLICAS;
    vec_deinit(&due.found.keys);
    if (s->segments > 0)
        LOG_INFO("scrubbed",
                 "segments=%" PRId64 " bytes=%" PRId64 " damaged=%" PRId64 " ms=%" PRId64,
                 s->segments, s->bytes, s->damaged, clock_monotonic_ms() - started_ms);
    return skipped;
}

static void scrubber_run(void *arg)
{
    struct scrubber *s = arg;
    int64_t look_ms = 0;
    atomic_store(&s->replicas->scrub_now, true); /* recovery may have found suspects */
    do {
        serve_urgent(s);
        if (s->options.bytes_per_second > 0 && clock_monotonic_ms() >= look_ms) {
            int skipped = scrub_all(s);
            look_ms = clock_monotonic_ms() + (int64_t)skipped * LOOK_MS + LOOK_MS / 2;
        }
    } while (!rest_for(&s->rest, s->urgent.keys.count > 0 ? URGENT_MS : LOOK_MS));
    vec_deinit(&s->urgent.keys);
}

struct scrubber *scrubber_start(struct replicas *rs, const struct scrubber_options *options)
{
    if (options->interval_ms <= 0)
        return nullptr;
    struct scrubber *s = mem_zalloc(sizeof(*s));
    s->replicas = rs;
    s->options = *options;
    rest_init(&s->rest);
    CHECK(thread_start(&s->thread, &BACKGROUND, "scrubber", scrubber_run, s) == 0);
    return s;
}

void scrubber_stop(struct scrubber *s)
{
    if (s == nullptr)
        return;
    atomic_store(&s->stopping, true);
    rest_end(&s->rest);
    pthread_join(s->thread, nullptr);
    rest_deinit(&s->rest);
    free(s);
}
