/* The thread for cleanup.policy=compact. */
#include "replication/replicas/cleaner.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "replication/log/cleanup/age_clock.h"
#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_purges.h"
#include "replication/replicas/mending.h"
#include "replication/replicas/replicas_internal.h"

#define MAP_LOAD 0.9 /* log.cleaner.io.buffer.load.factor */
#define HUNG_MS  10000
#define LOOK_MS  1000

struct cleaner {
    struct replicas *replicas;                                   /* constant */
    int64_t replica_wait_ms;                                     /* constant */
    _Atomic int64_t backoff_ms, map_bytes_max, bytes_per_second; /* struct cleaner_options */
    pthread_t thread;
    struct rest rest;
    struct rest working; /* is cut when a compaction has ended */
    atomic_int result;   /* of the last one */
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
    bool gone = replica_log(work->replica) == NULL || moves(work->replica);
    mutex_unlock(&work->replica->lock);
    return gone || atomic_load(&work->cleaner->stopping);
}

static bool may_purge(const struct cleaner *cleaner, struct replica *r) HOLDS(r->lock)
{
    return replica_log(r) != NULL &&
           partition_may_purge(r->partition, clock_monotonic_ms(), cleaner->replica_wait_ms);
}

struct choice {
    const struct cleaner *cleaner;
    int64_t now_ms;          /* time of age_clock.h, which decides the age of tombstones */
    struct replica *replica; /* with a reference; NULL: nothing is due */
    double ratio;
};

static void consider(void *arg, struct replica *r)
{
    struct choice *choice = arg;
    if (replica_log_dir(ENTRY(r))->compacts)
        return;
    mutex_lock(&r->lock);
    (void)may_purge(choice->cleaner, r); /* it notes since when a replica is down */
    struct log *log = moves(r) ? NULL : replica_log(r);
    double ratio =
        log != NULL ? log_dirty_ratio(log, choice->now_ms, partition_compactable_end(r->partition))
                    : -1;
    mutex_unlock(&r->lock);
    if (ratio < 0 || ratio <= choice->ratio)
        return;
    replica_unref(choice->replica);
    atomic_fetch_add(&ENTRY(r)->refs, 1);
    choice->replica = r;
    choice->ratio = ratio;
}

/* Returns 0, or -EIO if the disk failed. */
static int swap(struct work *work)
{
    struct replica *r = work->replica;
    mutex_lock(&r->lock);
    loan_begin(ENTRY(r), LOAN_SHARED);
    struct log *log = replica_log(r);
    enum error_code err = log != NULL ? compaction_swap(work->compaction, log) : ERR_NONE;
    ENTRY(r)->as_closed = false;
    replica_changed(ENTRY(r));
    if (err != ERR_NONE && replica_log(r) != NULL && log_is_failed(log))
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
    struct compact_options options = {.map_bytes_max = (size_t)atomic_load(&cleaner->map_bytes_max),
                                      .map_load_max = MAP_LOAD,
                                      .bytes_per_second = &cleaner->bytes_per_second,
                                      .stop = must_stop,
                                      .arg = &work};
    int64_t started_ms = clock_monotonic_ms();
    mutex_lock(&r->lock);
    struct log *log = moves(r) ? NULL : replica_log(r);
    options.keeps_tombstones = !may_purge(cleaner, r);
    if (log != NULL)
        work.compaction =
            compaction_begin(log, &options, now_ms, partition_compactable_end(r->partition));
    mutex_unlock(&r->lock);
    if (work.compaction == NULL)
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

struct job {
    struct cleaner *cleaner;
    struct log_dir *dir;
    struct replica *replica; /* with a reference */
    int64_t now_ms;
};

static void job_run(void *arg)
{
    struct job *job = arg;
    disk_background_begin();
    job->cleaner->result = compact_replica(job->cleaner, job->replica, job->now_ms);
    disk_background_end();
    replica_unref(job->replica);
    job->dir->compacts = false;
    rest_cut(&job->cleaner->working);
    free(job);
}

/* Takes over the reference. Returns 0 if the next log may follow at once. */
static int job_await(struct cleaner *cleaner, struct replica *r, int64_t now_ms)
{
    struct log_dir *dir = replica_log_dir(ENTRY(r));
    struct job *job = mem_alloc(sizeof(*job));
    *job = (struct job){cleaner, dir, r, now_ms};
    dir->compacts = true;
    work_queue_add(dir->cleaner, job_run, job);
    while (dir->compacts && meter_read(&dir->disk.meter, clock_monotonic_us()).stalled_ms < HUNG_MS)
        (void)rest_for(&cleaner->working, LOOK_MS);
    return dir->compacts ? 0 : cleaner->result;
}

static void cleaner_run(void *arg)
{
    struct cleaner *cleaner = arg;
    bool stop = rest_for(&cleaner->rest, atomic_load(&cleaner->backoff_ms));
    while (!stop) {
        struct age age = replicas_age(cleaner->replicas);
        int64_t now_ms = age.ms;
        struct choice choice = {.cleaner = cleaner, .now_ms = now_ms, .ratio = -1};
        if (age.expires)
            replicas_each(cleaner->replicas, consider, &choice);
        int err = choice.replica != NULL ? job_await(cleaner, choice.replica, now_ms) : -ENOENT;
        stop = err != 0 ? rest_for(&cleaner->rest, atomic_load(&cleaner->backoff_ms))
                        : atomic_load(&cleaner->stopping);
    }
}

static void options_take(struct cleaner *cleaner, const struct cleaner_options *options)
{
    atomic_store(&cleaner->map_bytes_max, options->map_bytes_max);
    atomic_store(&cleaner->bytes_per_second, options->bytes_per_second);
    atomic_store(&cleaner->backoff_ms, options->backoff_ms);
}

void replicas_set_cleaner(struct replicas *rs, const struct cleaner_options *options)
{
    struct cleaner *cleaner = rs->cleaner;
    if (cleaner == NULL)
        return;
    bool cut = atomic_load(&cleaner->backoff_ms) != options->backoff_ms;
    options_take(cleaner, options);
    if (cut)
        rest_cut(&cleaner->rest);
}

struct cleaner *cleaner_start(struct replicas *rs, const struct cleaner_options *options)
{
    if (!options->enabled)
        return NULL;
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
    if (cleaner == NULL)
        return;
    atomic_store(&cleaner->stopping, true);
    rest_end(&cleaner->rest);
    pthread_join(cleaner->thread, NULL);
    FOR_EACH (dir, cleaner->replicas->dirs, cleaner->replicas->dirs_count)
        work_queue_stop(dir->cleaner);
    rest_deinit(&cleaner->working);
    rest_deinit(&cleaner->rest);
    free(cleaner);
}
