/* See writer.h. A drain has threads of its own, so that the journal's syncs go on meanwhile. */
#include "replication/replicas/writer.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/base/wakeup.h"
#include "replication/journal/costs.h"
#include "replication/journal/ring.h"
#include "replication/log/log_journal.h"
#include "replication/replicas/replicas_internal.h"

constexpr int DISK_SHARE = 16; /* the journal takes at most this part of the free space */
constexpr int UNITS_MIN = 256; /* a smaller one is not begun */
constexpr int RETRY_MS = 1000; /* after a drain that met a shortage */
constexpr int FILE_SYNCS = 5;  /* of a flush with new files (log_sync.c) */
constexpr int ERASE_MS = 5;    /* the shortest pause between two writes of zeros */
constexpr int IDLE_MS = 3600000;

struct taken {
    struct replica_entry *entry; /* with a reference */
    struct log_flush flush;
    struct segment *behind; /* to be written behind, with a reference; NULL: none */
};

struct writer {
    struct log_dir *dir; /* constant */
    struct journal_counts counts;
    struct rest rest;
    atomic_bool hurried, erases;
    struct costs costs;

    struct mutex lock; /* taken after a replica's lock, or alone */
    /* Guarded by lock. */
    struct journal *journal; /* NULL: not open yet; the thread sets it once */
    struct list queue;
    struct ring_demand demand;
    bool started, stopping;
    bool demanded;          /* the journal is being opened */
    bool awaited;           /* and flushes wait for that */
    int64_t costly_flushes; /* those with new files that have met an opening */
    pthread_t thread;

    /* Only for the thread. */
    VEC(struct taken) taken;   /* the flushes of the next commit */
    struct costs_moment began; /* when the first of them was taken */
    bool draining;
    struct drain drain;
    int64_t retry_ms;               /* no drain begins before this time */
    int64_t erase_ms;               /* and nothing is erased before this one */
    int64_t bytes;                  /* the journal's largest size */
    bool holds;                     /* appends may wait in memory */
    int64_t paced_ms, paced_writes; /* when that was decided, and the writes until then */
};

static int note(void *dir, int64_t id)
{
    return meta_properties_note_journal(dir, id);
}

struct journal_place writer_place(struct log_dir *dir)
{
    int32_t simulated = dir->owner->options.journal.unit;
    int files = dir->owner->options.open_files_max / dir->owner->dirs_count;
    return (struct journal_place){.fs = dir->fs,
                                  .dir = dir->path,
                                  .unit = simulated > 0 ? simulated : JOURNAL_UNIT,
                                  .threads = simulated > 0 ? 0 : RING_DRAINERS_MAX,
                                  .segments_max = (size_t)MAX(files / 2, 1),
                                  .note = note,
                                  .arg = dir};
}

static void wake(void *rest)
{
    rest_cut(rest);
}

/* --- Flushes --- */

/* With new files, the journal saves more syncs than one. */
static bool pays(const struct writer *w, const struct log *log)
{
    int64_t bytes = log_unflushed_bytes(log);
    if (w->dir->owner->options.journal.bytes == 0 || !log_may_journal(log) ||
        write_back_has_written(log))
        return false;
    return costs_favour_journal(&w->costs, bytes) ||
           (bytes <= COSTS_BYTES_MAX && log_has_new_files(log) &&
            costs_favour_journal(&w->costs, bytes / FILE_SYNCS));
}

void writer_offer(struct writer *w, struct log *log, struct log_flush *flush)
{
    /* More may have been appended since it was queued. */
    if (w->journal == nullptr || !pays(w, log))
        return;
    if (!log_has_mark(log))
        log_join_journal(log, journal_new_mark(w->journal));
    log_offer_flush(log, flush);
}

static struct costs_moment moment_now(const struct writer *w)
{
    return (struct costs_moment){clock_monotonic_us(), disk_writing_us(), w->counts.segment_bytes,
                                 w->counts.of[JOURNAL_WRITTEN_BYTES]};
}

/* They have about as many bytes as the commit. More would keep the next one waiting, and fewer
 * would fall behind. */
static void behind_choose(struct writer *w)
{
    int64_t bytes = 0, least = costs_sync_bytes(&w->costs);
    FOR_EACH (t, w->taken.items, (ptrdiff_t)w->taken.count)
        bytes += t->flush.end_position - t->flush.position;
    FOR_EACH (t, w->taken.items, (ptrdiff_t)w->taken.count) {
        struct segment *seg = t->flush.segments[0];
        if (bytes <= 0 || seg->piled_bytes < least)
            continue;
        bytes -= seg->piled_bytes;
        segment_ref(t->behind = seg);
    }
}

/* Starts to write a segment's new bytes to the disk. Otherwise they would pile up in the page
 * cache, and the journal's syncs would wait for all of them when the kernel writes them at once. */
static void write_behind(struct writer *w, struct segment *seg)
{
    w->counts.segment_bytes += atomic_exchange(&seg->piled_bytes, 0);
    file_cache_write_back(seg->files, &seg->log);
    segment_unref(seg);
}

static void flushes_end(struct writer *w, int err, int names_error)
{
    wakeups_hold();
    FOR_EACH (t, w->taken.items, (ptrdiff_t)w->taken.count) {
        if (t + 1 < w->taken.items + w->taken.count)
            replica_prefetch(t[1].entry);
        if (t->flush.first && names_error != 0)
            flush_end(t->entry, &t->flush, names_error, false);
        else if (err == 0 || MUTANT(MUTANT_FAILED_COMMIT_COUNTS))
            flush_end(t->entry, &t->flush, 0, w->holds);
        else
            flush_pass_on(t->entry, &t->flush);
    }
    wakeups_release();
}

static void commit(struct writer *w)
{
    if (w->taken.count == 0)
        return;
    int names_error, err = journal_commit(w->journal, clock_monotonic_ms(), &names_error);
    if (err != 0)
        dirs_suspect(w->dir->owner, (int)(w->dir - w->dir->owner->dirs), err);
    struct costs_moment now = moment_now(w);
    w->costs.quickest_us = meter_quickest_us(&w->dir->disk.meter, now.us);
    behind_choose(w);
    flushes_end(w, err, names_error);
    FOR_EACH (t, w->taken.items, (ptrdiff_t)w->taken.count) {
        if (t->behind != nullptr)
            write_behind(w, t->behind);
        replica_unref(&t->entry->base);
    }
    vec_clear(&w->taken);
    costs_committed(&w->costs, w->began, now);
}

static void add(struct writer *w, struct replica_entry *e)
{
    struct taken t = {.entry = e};
    if (w->taken.count == 0)
        w->began = moment_now(w);
    if (flush_begin(e, &t.flush, false) == nullptr) {
        replica_unref(&e->base);
        return;
    }
    if (t.flush.mark != 0 &&
        (journal_add(w->journal, &t.flush) || MUTANT(MUTANT_REFUSED_FLUSH_COUNTS))) {
        vec_push(&w->taken, t);
    } else {
        flush_pass_on(e, &t.flush);
        replica_unref(&e->base);
    }
    if (w->journal != nullptr && journal_commit_is_due(w->journal))
        commit(w);
}

/* --- Drains --- */

static void check_replica(void *arg, struct replica_entry *e)
{
    (void)arg;
    loan_await_shown(e);
    if (e->base.partition != nullptr) {
        log_check_journaled(partition_log(e->base.partition));
        if (log_is_failed(partition_log(e->base.partition)))
            replica_offline(e, "flush");
    }
}

static void drain_end(struct writer *w)
{
    w->draining = false;
    int err = journal_drain_end(w->journal, &w->drain);
    atomic_store(&w->dir->changed, true); /* recovery points may have waited for it */
    if (fs_is_full(err))
        reserve_give(w->dir->owner, (int)(w->dir - w->dir->owner->dirs));
    if (fs_error_passes(err)) {
        w->retry_ms = clock_monotonic_ms() + RETRY_MS;
        writer_hurry(w);
    } else if (err != 0) {
        replicas_each_in(w->dir, check_replica, nullptr);
    }
}

/* Begins, speeds up and ends drains. Returns for how long there is nothing to do about them. */
static int64_t drains_keep(struct writer *w)
{
    if (w->draining && drain_is_done(&w->drain))
        drain_end(w);
    if (!w->draining) {
        int64_t now_ms = clock_monotonic_ms(), due_ms = journal_drain_due_ms(w->journal);
        if (now_ms < w->retry_ms)
            return w->retry_ms - now_ms;
        bool hurried = atomic_exchange(&w->hurried, false) && due_ms != INT64_MAX;
        if (due_ms > now_ms && !hurried)
            return MIN(due_ms - now_ms, IDLE_MS);
        journal_drain_begin(w->journal, &w->drain);
        w->drain.waiting = &w->rest;
        atomic_store(&w->drain.awaited, hurried || due_ms == INT64_MIN);
        w->draining = true;
    }
    if (atomic_load(&w->hurried)) /* the next drain cannot begin before this one has ended */
        atomic_store(&w->drain.awaited, true);
    bool yields = atomic_load(&w->dir->owner->yields);
    if (!drain_help(&w->drain, yields ? 1 : journal_drainers(w->journal)))
        drain_end(w);
    return IDLE_MS;
}

/* Takes at most a fifth of the thread's time. Returns for how long there is nothing to erase. */
static int64_t erasing_keep(struct writer *w)
{
    int64_t began_ms = clock_monotonic_ms();
    if (atomic_load(&w->erases) && atomic_exchange(&w->erases, false)) {
        journal_erase_soon(w->journal);
        writer_hurry(w);
    }
    if (began_ms < w->erase_ms)
        return w->erase_ms - began_ms;
    int64_t due_ms = journal_erase(w->journal, began_ms);
    if (due_ms > began_ms)
        return MIN(due_ms - began_ms, IDLE_MS);
    int64_t now_ms = clock_monotonic_ms();
    w->erase_ms = now_ms + MAX(4 * (now_ms - began_ms), ERASE_MS);
    return w->erase_ms - now_ms;
}

/* --- A busy folder --- */

static void write_held(void *arg, struct replica_entry *e)
{
    (void)arg;
    if (e->base.partition != nullptr)
        (void)flush_write_held(e); /* the drain meets an error that stays */
}

/* Returns for how long there is nothing to decide. */
static int64_t pace_keep(struct writer *w)
{
    const struct replicas *rs = w->dir->owner;
    int64_t now_ms = clock_monotonic_ms(), passed_ms = now_ms - w->paced_ms;
    if (passed_ms >= RING_PACE_MS) {
        int64_t writes = ring_writes(atomic_load(&w->counts.of[JOURNAL_ENTRIES]),
                                     atomic_load(&w->counts.of[JOURNAL_WRITTEN_BYTES]));
        bool held = w->holds;
        w->holds = ring_holds(held, (writes - w->paced_writes) * 1000 / passed_ms,
                              rs->options.journal.holding_rate,
                              rs->fs->free_bytes(rs->fs->arg, w->dir->path), w->bytes);
        w->paced_ms = now_ms;
        w->paced_writes = writes;
        atomic_store(&w->counts.of[JOURNAL_HOLDING], w->holds);
        if (held && !w->holds)
            replicas_each_in(w->dir, write_held, nullptr);
    }
    return w->holds ? w->paced_ms + RING_PACE_MS - now_ms : IDLE_MS;
}

/* Returns for how long there is nothing to decide. */
static int64_t thrift_keep(struct writer *w)
{
    return w->costs.thrifty ? costs_look(&w->costs, moment_now(w)) / 1000 + 1 : IDLE_MS;
}

/* --- The thread --- */

static int64_t upkeep(struct writer *w)
{
    int64_t pace_ms = pace_keep(w), drains_ms = drains_keep(w), erase_ms = erasing_keep(w);
    int64_t thrift_ms = thrift_keep(w);
    return MIN(MIN(pace_ms, drains_ms), MIN(erase_ms, thrift_ms));
}

/* After a failure, the next demand tries again. */
static void open_journal(struct writer *w)
{
    struct journal_place place = writer_place(w->dir);
    struct journal *j;
    int64_t bytes = MIN(w->dir->owner->options.journal.bytes,
                        place.fs->free_bytes(place.fs->arg, place.dir) / DISK_SHARE);
    if (bytes < UNITS_MIN * place.unit || atomic_load(&w->dir->failed))
        return;
    int err = journal_open(&place, bytes, &w->counts, &j);
    if (err != 0) {
        LOG_WARN("could not begin a journal", "dir=%s reason=\"%s\" next=\"tried again\"",
                 place.dir, strerror(-err));
        return;
    }
    LOG_INFO("journal begun", "dir=%s bytes=%" PRId64, place.dir, bytes);
    w->bytes = bytes;
    w->paced_ms = clock_monotonic_ms();
    mutex_lock(&w->lock);
    w->journal = j;
    mutex_unlock(&w->lock);
}

static void writer_run(void *arg)
{
    struct writer *w = arg;
    for (bool stopping = false; !stopping;) {
        struct list waiting, *link;
        list_init(&waiting);
        mutex_lock(&w->lock);
        list_splice(&waiting, &w->queue);
        bool demanded = w->demanded;
        stopping = w->stopping;
        mutex_unlock(&w->lock);
        if (demanded) { /* there is no journal yet */
            open_journal(w);
            mutex_lock(&w->lock);
            w->demanded = w->awaited = false;
            list_splice(&waiting, &w->queue);
            mutex_unlock(&w->lock);
        }
        while ((link = list_pop_front(&waiting)) != nullptr) {
            if (!list_is_empty(&waiting))
                replica_prefetch(CONTAINER_OF(waiting.next, struct replica_entry, flush_link));
            add(w, CONTAINER_OF(link, struct replica_entry, flush_link));
        }
        commit(w);
        if (!stopping)
            (void)rest_for(&w->rest, w->journal != nullptr ? upkeep(w) : IDLE_MS);
    }
    if (w->draining) {
        (void)drain_help(&w->drain, RING_DRAINERS_MAX);
        drain_end(w);
    }
}

/* --- For other threads --- */

static void demand(struct writer *w) HOLDS(w->lock)
{
    w->started = w->started || thread_start(&w->thread, &FLUSH, "journal", writer_run, w) == 0;
    w->demanded = w->started;
    rest_cut(&w->rest);
}

/* After a start, the first flush of each log would need several syncs. So all wait for the
 * journal. */
static void resume(struct writer *w) HOLDS(w->lock)
{
    if (!w->dir->had_journal || w->journal != nullptr)
        return;
    demand(w);
    w->awaited = w->demanded;
}

/* An overloaded disk ends few flushes, so each counts by how slow syncs are right now. If it takes
 * the last thread, others wait for each of its syncs. With a limit that one flush reaches, none
 * goes without the journal. */
static void demand_note(struct writer *w, const struct log *log) HOLDS(w->lock)
{
    if (!w->started) /* after a crash, the logs are flushed before the node has joined */
        resume(w);
    int32_t wanted = w->dir->owner->options.journal.after_flushes;
    int64_t syncs = log_has_new_files(log) ? FILE_SYNCS : 1;
    int64_t weight = costs_weight(meter_recent_us(&w->dir->disk.meter, clock_monotonic_us()));
    bool all_busy = w->dir->flushers_busy + 1 >= w->dir->owner->options.flush_threads;
    int64_t count = all_busy ? syncs * weight : MAX(syncs, weight);
    if (!w->demanded && ring_is_demanded(&w->demand, count, wanted, clock_monotonic_ms()))
        demand(w);
    w->awaited |= w->demanded && syncs >= wanted;
}

/* Opening takes as long as seven syncs, so flushes go on beside it. But two with new files need
 * more than that, and would take the disk from it. */
static bool takes_flush(struct writer *w, const struct log *log, enum writer_moment moment)
    HOLDS(w->lock)
{
    if (w->stopping || w->journal != nullptr)
        return !w->stopping && !journal_is_broken(w->journal);
    if (moment == WRITER_QUEUED)
        return w->awaited;
    demand_note(w, log);
    return w->awaited || (w->demanded && log_has_new_files(log) && ++w->costly_flushes > 1);
}

bool writer_take(struct writer *w, struct replica_entry *e, enum writer_moment moment)
{
    if (e->base.partition == nullptr)
        return false;
    const struct log *log = partition_log(e->base.partition);
    if (!pays(w, log))
        return false;
    mutex_lock(&w->lock);
    bool taken = takes_flush(w, log, moment), first = list_is_empty(&w->queue);
    if (taken)
        list_push_back(&w->queue, &e->flush_link);
    mutex_unlock(&w->lock);
    if (taken && first)
        wakeup(wake, &w->rest);
    return taken;
}

void writer_resume(struct writer *w)
{
    mutex_lock(&w->lock);
    if (w->dir->owner->options.journal.bytes > 0 && !w->stopping)
        resume(w);
    mutex_unlock(&w->lock);
}

bool writer_had_journal(struct writer *w)
{
    mutex_lock(&w->lock);
    bool had = w->dir->had_journal || w->journal != nullptr;
    mutex_unlock(&w->lock);
    return had;
}

int writer_sync_segments(struct writer *w, struct log *log, struct log_flush *flush)
{
    int err = log_flush_sync(log, flush);
    w->costs.quickest_us = meter_quickest_us(&w->dir->disk.meter, clock_monotonic_us());
    if (flush->segments_count > 0) {
        struct segment *last = flush->segments[flush->segments_count - 1];
        w->counts.segment_bytes +=
            flush->end_position - flush->position + atomic_exchange(&last->piled_bytes, 0);
    }
    return err;
}

void writer_hurry(struct writer *w)
{
    if (!atomic_exchange(&w->hurried, true))
        rest_cut(&w->rest);
}

void writer_erase(struct writer *w)
{
    if (!atomic_exchange(&w->erases, true))
        rest_cut(&w->rest);
}

const struct journal_counts *writer_counts(const struct replicas *rs, int dir)
{
    return &rs->dirs[dir].writer->counts;
}

struct writer *writer_new(struct log_dir *dir)
{
    struct writer *w = mem_zalloc(sizeof(*w));
    w->dir = dir;
    if (dir->owner->options.journal.held_bytes > 0)
        held_limit(dir->owner->options.journal.held_bytes);
    mutex_init(&w->lock);
    list_init(&w->queue);
    rest_init(&w->rest);
    return w;
}

void writer_stop(struct writer *w)
{
    mutex_lock(&w->lock);
    w->stopping = true;
    bool started = w->started;
    mutex_unlock(&w->lock);
    rest_cut(&w->rest);
    if (started)
        pthread_join(w->thread, nullptr);
}

bool writer_close(struct writer *w)
{
    if (!w->started || atomic_load(&w->dir->failed))
        return true; /* a failed folder gets no marker of a clean stop */
    struct journal_place place = writer_place(w->dir);
    /* A journal that could not be begun may have left its file or its note. */
    int err = w->journal != nullptr ? journal_close(w->journal) : journal_remove(&place, true);
    if (err != 0)
        LOG_ERROR("could not empty the journal of a log folder",
                  "dir=%s reason=\"%s\" next=\"the next start replays it\"", w->dir->path,
                  strerror(-err));
    return err == 0 || w->journal == nullptr;
}

void writer_free(struct writer *w)
{
    journal_free(w->journal);
    vec_deinit(&w->taken);
    rest_deinit(&w->rest);
    mutex_deinit(&w->lock);
    free(w);
}
