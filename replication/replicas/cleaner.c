/* The thread for cleanup.policy=compact. In each round, every log that is due gets one turn, the
 * dirtiest first. So a log that fails keeps no other one waiting. The next round needs only one
 * free thread. */
#include "replication/replicas/cleaner.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/order.h"
#include "proto/base/troubles.h"
#include "replication/log/cleanup/age_clock.h"
#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_purges.h"
#include "replication/replicas/cleaner_pause.h"
#include "replication/replicas/mending.h"
#include "replication/replicas/replicas_internal.h"

constexpr double MAP_LOAD = 0.9; /* log.cleaner.io.buffer.load.factor */
constexpr int HUNG_MS = 10000;
constexpr int LOOK_MS = 1000;
constexpr int MAP_BYTES_MIN = 1 << 20; /* of a thread */
constexpr int RUNNING = 1;             /* as the result of a job */

/* One turn, on a thread of the log's folder. */
struct job {
    struct cleaner *cleaner;
    struct log_dir *dir;
    struct replica *replica; /* with a reference */
    int64_t now_ms;
    struct replica_key key;
    bool hangs;        /* its disk does, so it counts as no thread; only for the cleaner's thread */
    atomic_int result; /* as compact_replica() */
};

struct cleaner {
    struct replicas *replicas;                             /* constant */
    int64_t replica_wait_ms;                               /* constant */
    _Atomic int64_t backoff_ms, threads, bytes_per_second; /* struct cleaner_options */
    _Atomic int64_t job_map_bytes, job_bytes_per_second;
    pthread_t thread;
    struct rest rest;
    struct rest working;    /* is cut when a job has ended, and by other options */
    VEC(struct job *) jobs; /* only for its thread */
    _Atomic bool stopping;
};

/* The compaction of one replica. */
struct work {
    struct cleaner *cleaner;
    struct replica *replica;
    struct compaction *compaction;
};

/* Whether the replica shall move to another log folder, or still has a copy there. It must not be
 * compacted then (disk_moves.h). */
static bool moves(const struct replica *r) HOLDS(r->lock)
{
    return ENTRY(r)->wanted_dir >= 0 || ENTRY(r)->copy_dir >= 0;
}

static bool must_stop(void *arg)
{
    struct work *work = arg;
    mutex_lock(&work->replica->lock);
    bool gone = replica_log(work->replica) == nullptr || moves(work->replica);
    mutex_unlock(&work->replica->lock);
    return gone || atomic_load(&work->cleaner->stopping);
}

static bool may_purge(const struct cleaner *cleaner, struct replica *r) HOLDS(r->lock)
{
    return replica_log(r) != nullptr &&
           partition_may_purge(r->partition, clock_monotonic_ms(), cleaner->replica_wait_ms);
}

/* A log that is due, or would be without its damage. */
struct turn {
    struct replica_key key;
    int clean_permille;
    int error;         /* -errno of its last compaction; 0: none */
    int64_t failed_ms; /* monotonic clock */
};

struct round {
    const struct cleaner *cleaner;
    int64_t now_ms; /* time of age_clock.h, which decides the age of tombstones */
    VEC(struct turn) turns;
    size_t taken;   /* so many of them have begun */
    bool compacted; /* any log */
};

ORDER_BY(dirtiest_first, struct turn, clean_permille)

/* Returns -1 if the log is not due. */
static double dirty_ratio(struct replica *r, int64_t now_ms) HOLDS(r->lock)
{
    struct log *log = moves(r) ? nullptr : replica_log(r);
    return log != nullptr ? log_dirty_ratio(log, now_ms, partition_compactable_end(r->partition))
                          : -1;
}

static bool dir_hangs(const struct cleaner *cleaner, const struct log_dir *dir)
{
    FOR_EACH (job, cleaner->jobs.items, cleaner->jobs.count)
        if ((*job)->hangs && (*job)->dir == dir)
            return true;
    return false;
}

static void consider(void *arg, struct replica *r)
{
    struct round *round = arg;
    if (dir_hangs(round->cleaner, replica_log_dir(ENTRY(r))))
        return;
    mutex_lock(&r->lock);
    (void)may_purge(round->cleaner, r); /* it notes since when a replica is down */
    double ratio = dirty_ratio(r, round->now_ms);
    bool damaged = replica_log(r) != nullptr && log_is_uncleanable(replica_log(r));
    mutex_unlock(&r->lock);
    if (ratio >= 0 || damaged)
        vec_push(&round->turns,
                 ((struct turn){replica_key(r->topic_id, r->index), (int)(1000 * (1 - ratio)),
                                .error = damaged ? -EBADMSG : 0}));
}

/* Returns 0, or -EIO if the disk failed. */
static int swap(struct work *work)
{
    struct replica *r = work->replica;
    mutex_lock(&r->lock);
    loan_begin(ENTRY(r), LOAN_SHARED);
    struct log *log = replica_log(r);
    enum error_code err = log != nullptr ? compaction_swap(work->compaction, log) : ERR_NONE;
    ENTRY(r)->as_closed = false;
    replica_changed(ENTRY(r));
    if (err != ERR_NONE && replica_log(r) != nullptr && log_is_failed(log))
        replica_offline(ENTRY(r), "compaction");
    loan_end(ENTRY(r));
    mutex_unlock(&r->lock);
    return err == ERR_NONE ? 0 : -EIO;
}

static void finish(struct work *work, int err, int64_t started_ms)
{
    struct replica *r = work->replica;
    struct compact_stats stats;
    mutex_lock(&r->lock);
    loan_begin(ENTRY(r), LOAN_SHARED);
    compaction_end(work->compaction, replica_log(r), &stats);
    replica_changed(ENTRY(r));
    loan_end(ENTRY(r));
    mutex_unlock(&r->lock);
    if (err == 0)
        LOG_INFO("compacted",
                 "topic=" SLICE_FMT " partition=%d records=%" PRId64 " kept=%" PRId64
                 " bytes_read=%" PRId64 " bytes_written=%" PRId64 " ms=%" PRId64,
                 SLICE_ARG(r->topic), r->index, stats.records_read, stats.records_kept,
                 stats.bytes_read, stats.bytes_written, clock_monotonic_ms() - started_ms);
    else if (err != -ECANCELED)
        LOG_WARN("could not compact", "topic=" SLICE_FMT " partition=%d reason=\"%s\" next=\"%s\"",
                 SLICE_ARG(r->topic), r->index, strerror(-err),
                 err == -EBADMSG ? "not tried again: a batch is damaged" : "tried again");
}

/* Returns 0, or the -errno that stopped it. */
static int compact_replica(struct cleaner *cleaner, struct replica *r, int64_t now_ms)
{
    struct work work = {.cleaner = cleaner, .replica = r};
    struct compact_options options = {.map_bytes_max = (size_t)atomic_load(&cleaner->job_map_bytes),
                                      .map_load_max = MAP_LOAD,
                                      .bytes_per_second = &cleaner->job_bytes_per_second,
                                      .stop = must_stop,
                                      .arg = &work};
    int64_t started_ms = clock_monotonic_ms();
    mutex_lock(&r->lock);
    options.keeps_tombstones = !may_purge(cleaner, r);
    if (dirty_ratio(r, now_ms) >= 0 && !cleaner_is_paused(cleaner->replicas))
        work.compaction = compaction_begin(replica_log(r), &options, now_ms,
                                           partition_compactable_end(r->partition));
    mutex_unlock(&r->lock);
    if (work.compaction == nullptr)
        return -ECANCELED;
    int err = compaction_map(work.compaction);
    while (err == 0) {
        err = compaction_clean(work.compaction);
        if (err <= 0)
            break;
        err = swap(&work);
        if (err == 0 && must_stop(&work))
            err = -ECANCELED;
    }
    finish(&work, err, started_ms);
    return err;
}

static void job_run(void *arg)
{
    struct job *job = arg;
    struct cleaner *cleaner = job->cleaner;
    disk_background_begin();
    int result = compact_replica(cleaner, job->replica, job->now_ms);
    disk_background_end();
    replica_unref(job->replica);
    job->result = result; /* it may be freed from now on */
    rest_cut(&cleaner->working);
}

static void rate_share(struct cleaner *cleaner, int64_t jobs)
{
    int64_t all = cleaner->bytes_per_second;
    cleaner->job_bytes_per_second = all > 0 ? MAX(all / MAX(jobs, 1), 1) : 0;
}

static bool has_job(const struct cleaner *cleaner, struct replica_key key)
{
    FOR_EACH (job, cleaner->jobs.items, cleaner->jobs.count)
        if (slice_equal(MAP_KEY((*job)->key), MAP_KEY(key)))
            return true;
    return false;
}

/* It is among the last turns that have begun, unless the job is from an earlier round. */
static void result_note(struct round *round, struct replica_key key, int result)
{
    size_t count = round->turns.count;
    round->compacted |= result == 0;
    for (size_t i = 0; i < count && result != -ECANCELED; i++) {
        struct turn *turn = &round->turns.items[(round->taken + count - 1 - i) % count];
        if (slice_equal(MAP_KEY(turn->key), MAP_KEY(key))) {
            *turn = (struct turn){key, .error = result, .failed_ms = clock_monotonic_ms()};
            return;
        }
    }
}

/* Frees the jobs that have ended. Returns how many threads the others take. */
static int64_t jobs_collect(struct cleaner *cleaner, struct round *round)
{
    int64_t running = 0;
    for (size_t i = cleaner->jobs.count; i-- > 0;) {
        struct job *job = cleaner->jobs.items[i];
        int result = job->result;
        if (result == RUNNING) {
            job->hangs |=
                meter_read(&job->dir->disk.meter, clock_monotonic_us()).stalled_ms >= HUNG_MS;
            running += !job->hangs;
            continue;
        }
        result_note(round, job->key, result);
        vec_remove(&cleaner->jobs, i);
        free(job);
    }
    rate_share(cleaner, running);
    return running;
}

/* Waits until a thread is free. Returns how many are not. */
static int64_t thread_await(struct cleaner *cleaner, struct round *round)
{
    int64_t running;
    while ((running = jobs_collect(cleaner, round)) >= cleaner->threads)
        (void)rest_for(&cleaner->working, LOOK_MS);
    return running;
}

/* One that has failed waits for the backoff. */
static void turn_take(struct cleaner *cleaner, struct round *round)
{
    int64_t running = thread_await(cleaner, round);
    const struct turn *turn = &round->turns.items[round->taken++];
    if (has_job(cleaner, turn->key) ||
        (turn->error != 0 && clock_monotonic_ms() - turn->failed_ms < cleaner->backoff_ms))
        return;
    struct age age = replicas_age(cleaner->replicas);
    struct replica *r = replicas_find(cleaner->replicas, turn->key.topic_id, turn->key.index);
    struct log_dir *dir = r != nullptr ? replica_log_dir(ENTRY(r)) : nullptr;
    if (r == nullptr || !age.expires || dir_hangs(cleaner, dir) || cleaner->stopping) {
        replica_unref(r);
        return;
    }
    struct job *job = mem_alloc(sizeof(*job));
    *job = (struct job){cleaner, dir, r, age.ms, turn->key, .result = RUNNING};
    vec_push(&cleaner->jobs, job);
    rate_share(cleaner, running + 1);
    work_queue_add(dir->cleaner, job_run, job);
}

static void failures_inherit(struct round *round, const struct round *before)
{
    struct map failed = {0};
    FOR_EACH (old, before->turns.items, before->turns.count)
        if (old->error != 0 && old->error != -EBADMSG)
            map_put(&failed, MAP_KEY(old->key), old);
    FOR_EACH (turn, round->turns.items, round->turns.count) {
        const struct turn *old = map_find(&failed, MAP_KEY(turn->key));
        if (old != nullptr && turn->error == 0) {
            turn->error = old->error;
            turn->failed_ms = old->failed_ms;
        }
    }
    map_deinit(&failed);
}

static const char *failure_text(int error)
{
    if (error == -ENOSPC)
        return "the disk has too little room for a new segment";
    if (error == -ENOBUFS)
        return "one batch has more keys than fit into log.cleaner.dedupe.buffer.size";
    return error == -EBADMSG ? "a batch is damaged" : strerror(-error);
}

/* Names the dirtiest log of this folder that fails, and counts the others. */
static void failures_tell(const struct round *round, const struct log_dir *dir)
{
    struct replicas *rs = dir->owner;
    struct buffer text = {0};
    int count = 0;
    FOR_EACH (turn, round->turns.items, round->turns.count) {
        struct replica *r =
            turn->error != 0 ? replicas_find(rs, turn->key.topic_id, turn->key.index) : nullptr;
        if (r != nullptr && replica_log_dir(ENTRY(r)) == dir && count++ == 0)
            buffer_printf(&text, SLICE_FMT "-%d waits, because %s", SLICE_ARG(r->topic), r->index,
                          failure_text(turn->error));
        replica_unref(r);
    }
    if (count > 1)
        buffer_printf(&text, "; partitions that wait: %d", count);
    buffer_append(&text, "", 1);
    if (count > 0)
        troubles_set(rs->options.troubles, TROUBLE_COMPACTION, -1, dir->path, (char *)text.data);
    else
        troubles_clear(rs->options.troubles, TROUBLE_COMPACTION, -1, dir->path);
    buffer_deinit(&text);
}

/* Replaces `last` with the next round. */
static void round_run(struct cleaner *cleaner, struct round *last)
{
    struct replicas *rs = cleaner->replicas;
    struct age age = replicas_age(rs);
    struct round round = {.cleaner = cleaner, .now_ms = age.ms};
    (void)jobs_collect(cleaner, last);
    if (age.expires)
        replicas_each(rs, consider, &round);
    vec_sort(&round.turns, dirtiest_first);
    failures_inherit(&round, last);
    while (round.taken < round.turns.count)
        turn_take(cleaner, &round);
    (void)thread_await(cleaner, &round);
    FOR_EACH (dir, rs->dirs, rs->dirs_count)
        failures_tell(&round, dir);
    vec_deinit(&last->turns);
    *last = round;
}

/* The next round begins at once if a log was compacted, also by a job that is still running. */
static void backoff_await(struct cleaner *cleaner, struct round *last)
{
    int64_t began_ms = clock_monotonic_ms();
    while (!last->compacted && !cleaner->stopping) {
        int64_t left_ms = cleaner->backoff_ms - (clock_monotonic_ms() - began_ms);
        if (left_ms <= 0 || cleaner->jobs.count == 0) {
            (void)rest_for(&cleaner->rest, MAX(left_ms, 0));
            return;
        }
        (void)rest_for(&cleaner->working, left_ms);
        (void)jobs_collect(cleaner, last);
    }
}

static void cleaner_run(void *arg)
{
    struct cleaner *cleaner = arg;
    struct round last = {0};
    bool stop = rest_for(&cleaner->rest, atomic_load(&cleaner->backoff_ms));
    while (!stop) {
        round_run(cleaner, &last);
        backoff_await(cleaner, &last);
        stop = atomic_load(&cleaner->stopping);
    }
    vec_deinit(&last.turns);
}

static void options_take(struct cleaner *cleaner, const struct cleaner_options *options)
{
    int64_t most = MIN(options->map_bytes_max / MAP_BYTES_MIN, (int64_t)CLEANER_THREADS_MAX);
    int64_t threads = MAX(MIN(options->threads, most), 1);
    atomic_store(&cleaner->threads, threads);
    atomic_store(&cleaner->job_map_bytes, options->map_bytes_max / threads);
    atomic_store(&cleaner->bytes_per_second, options->bytes_per_second);
    atomic_store(&cleaner->backoff_ms, options->backoff_ms);
}

void replicas_set_cleaner(struct replicas *rs, const struct cleaner_options *options)
{
    struct cleaner *cleaner = rs->cleaner;
    if (cleaner == nullptr)
        return;
    bool cut = atomic_load(&cleaner->backoff_ms) != options->backoff_ms;
    options_take(cleaner, options);
    rest_cut(&cleaner->working);
    if (cut)
        rest_cut(&cleaner->rest);
}

struct cleaner *cleaner_start(struct replicas *rs, const struct cleaner_options *options)
{
    if (!options->enabled)
        return nullptr;
    struct cleaner *cleaner = mem_zalloc(sizeof(*cleaner));
    cleaner->replicas = rs;
    cleaner->replica_wait_ms = options->replica_wait_ms;
    options_take(cleaner, options);
    rest_init(&cleaner->rest);
    rest_init(&cleaner->working);
    CHECK(thread_start(&cleaner->thread, &BACKGROUND, "cleaner", cleaner_run, cleaner) == 0);
    return cleaner;
}

void cleaner_stop(struct cleaner *cleaner)
{
    if (cleaner == nullptr)
        return;
    atomic_store(&cleaner->stopping, true);
    rest_end(&cleaner->rest);
    rest_cut(&cleaner->working);
    pthread_join(cleaner->thread, nullptr);
    FOR_EACH (dir, cleaner->replicas->dirs, cleaner->replicas->dirs_count)
        work_queue_stop(dir->cleaner);
    FOR_EACH (job, cleaner->jobs.items, cleaner->jobs.count)
        free(*job);
    vec_deinit(&cleaner->jobs);
    rest_deinit(&cleaner->working);
    rest_deinit(&cleaner->rest);
    free(cleaner);
}
