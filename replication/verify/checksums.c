/* Answers ChecksumReplica. */
#include "replication/verify/checksums.h"

#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/comparison.h"
#include "replication/disk/disk.h"
#include "replication/log/log_owner.h"
#include "replication/verify/newest.h"
#include "replication/verify/walk.h"

constexpr int STEP_BYTES =
    4 << 20; /* of whole batches; equal replicas reach the same offset by it */
constexpr int STEP_US = 1000000;
constexpr int FORGET_MS = 30000; /* after the last question */
constexpr int GROWTH_BYTES =
    64 << 20; /* compaction goes on when a log has doubled, and this much more */

/* The comparison of a compacted log. */
struct job {
    struct uuid id, topic_id;
    int32_t partition;
    int64_t until_ms; /* 0: the job is free */
    uint64_t swaps;   /* of the log, at the survey */
    int64_t size_bytes;
    bool passing; /* `newest` and `walk` are in use */
    struct newest newest;
    struct walk walk;
};

struct checksums {
    struct replicas *replicas;
    int64_t bytes_per_second;
    size_t job_bytes;
    int64_t free_us; /* the rate allows the next read at this time */
    struct job jobs[CHECKSUMS_JOBS_MAX];
};

struct checksums *checksums_new(struct replicas *rs, int64_t bytes_per_second, size_t job_bytes)
{
    struct checksums *cs = mem_zalloc(sizeof(*cs));
    cs->replicas = rs;
    cs->bytes_per_second = bytes_per_second;
    cs->job_bytes = job_bytes;
    return cs;
}

static void job_end(struct job *job)
{
    newest_deinit(&job->newest);
    walk_deinit(&job->walk);
    *job = (struct job){0};
}

void checksums_free(struct checksums *cs)
{
    if (cs == nullptr)
        return;
    FOR_EACH (job, cs->jobs, CHECKSUMS_JOBS_MAX)
        job_end(job);
    free(cs);
}

/* --- Reading at the rate --- */

/* Waits until the rate allows a read. Returns false if the deadline comes first. */
static bool await_turn(const struct checksums *cs, int64_t deadline_us)
{
    int64_t wait_us = MIN(cs->free_us, deadline_us) - clock_monotonic_us();
    if (wait_us > 0)
        usleep((useconds_t)MIN(wait_us, (int64_t)STEP_US));
    int64_t now_us = clock_monotonic_us();
    return cs->free_us <= now_us && now_us < deadline_us;
}

struct reader {
    struct walk *walk;
    int64_t to;
    walk_visit *visit;
    void *arg;
    const bool *full; /* the visitor has enough; NULL: the walk is kept for the next question */
};

static enum error_code read_on(struct checksums *cs, struct replica *r, const struct reader *reader,
                               struct checksum_replica_response *out)
{
    struct walk *w = reader->walk;
    int64_t deadline_us = clock_monotonic_us() + STEP_US, from = w->offset;
    enum error_code err = ERR_NONE;
    while (err == ERR_NONE && w->offset < reader->to &&
           !(reader->full != nullptr && *reader->full) && await_turn(cs, deadline_us)) {
        int64_t began_us = clock_monotonic_us();
        w->read_bytes = 0;
        disk_background_begin();
        err = walk_step(w, r, reader->to, reader->visit, reader->arg);
        disk_background_end();
        out->read_bytes += w->read_bytes;
        cs->free_us = began_us + scrub_pause_us(w->read_bytes, 0, cs->bytes_per_second);
        if (reader->full != nullptr && w->offset == from) /* the next question would begin anew */
            deadline_us = cs->free_us + STEP_US;
    }
    if (err == ERR_CORRUPT_MESSAGE)
        out->reached = w->offset;
    return err;
}

/* --- Whole batches --- */

struct batches {
    uint64_t hash[2];
    int64_t bytes;
    bool full;
};

static int batches_visit(void *arg, struct slice batch, const struct batch_header *h, bool aborted)
{
    struct batches *b = arg;
    (void)h;
    b->hash[1] ^= aborted;
    offset_map_hash(b->hash, batch, b->hash);
    b->bytes += (int64_t)batch.size;
    b->full = b->bytes >= STEP_BYTES;
    return b->full;
}

static enum error_code sum_batches(struct checksums *cs, struct replica *r,
                                   const struct checksum_replica_request *in,
                                   struct checksum_replica_response *out)
{
    struct batches b = {0};
    struct walk w = {.offset = in->from, .markers_below = in->bound};
    memcpy(b.hash, in->id.bytes, sizeof(b.hash));
    enum error_code err =
        read_on(cs, r, &(struct reader){&w, in->to, batches_visit, &b, &b.full}, out);
    out->reached = w.offset;
    out->checksum = (int64_t)b.hash[0];
    walk_deinit(&w);
    return err;
}

/* --- Newest values --- */

static enum error_code sum_newest(struct checksums *cs, struct replica *r, struct job *job,
                                  const struct checksum_replica_request *in,
                                  struct checksum_replica_response *out)
{
    struct newest *n = &job->newest;
    if (!job->passing || n->bound != in->bound || in->from < n->from || in->from >= n->full_at) {
        uint64_t secret[2];
        memcpy(secret, in->id.bytes, sizeof(secret));
        newest_deinit(n);
        walk_deinit(&job->walk);
        newest_init(n, secret, in->from, in->bound, cs->job_bytes);
        job->walk = (struct walk){.offset = in->from, .markers_below = INT64_MAX};
    }
    enum error_code err =
        read_on(cs, r, &(struct reader){&job->walk, in->bound, newest_visit, n, nullptr}, out);
    job->passing = err == ERR_NONE;
    if (err == ERR_NONE && job->walk.offset >= in->bound) {
        out->reached = MIN(n->full_at, in->to);
        out->checksum = (int64_t)newest_checksum(n, in->from, out->reached);
    }
    return err;
}

/* Returns the job of this comparison, or NULL. A survey begins it anew, if there is room. */
static struct job *job_of(struct checksums *cs, const struct checksum_replica_request *in)
{
    struct job *found = nullptr, *unused = nullptr;
    FOR_EACH (job, cs->jobs, CHECKSUMS_JOBS_MAX) {
        bool same = uuid_equal(job->id, in->id) && uuid_equal(job->topic_id, in->topic_id) &&
                    job->partition == in->partition;
        if (job->until_ms <= clock_monotonic_ms() || (same && in->step != COMPARISON_SUM)) {
            job_end(job);
            unused = job;
        } else if (same) {
            found = job;
        }
    }
    if (in->step != COMPARISON_SURVEY || !in->newest || unused == nullptr)
        return found;
    *unused = (struct job){.id = in->id, .topic_id = in->topic_id, .partition = in->partition};
    return unused;
}

/* Pauses the compaction of the log, and checks that there was none since the survey. */
static enum error_code hold(struct replica *r, struct job *job, int8_t step) HOLDS(r->lock)
{
    struct log *log = partition_log(r->partition);
    int64_t size_bytes = log_size_bytes(log);
    if (step == COMPARISON_RELEASE) {
        log_pause_compaction(log, 0);
        return ERR_NONE;
    }
    if (job != nullptr && step == COMPARISON_SURVEY) {
        job->swaps = log_swaps(log);
        job->size_bytes = size_bytes;
    }
    if (job == nullptr ? step == COMPARISON_SUM : job->swaps != log_swaps(log))
        return ERR_FETCH_SESSION_ID_NOT_FOUND;
    if (job == nullptr || size_bytes > 2 * job->size_bytes + GROWTH_BYTES)
        return ERR_THROTTLING_QUOTA_EXCEEDED;
    job->until_ms = clock_monotonic_ms() + FORGET_MS;
    log_pause_compaction(log, job->until_ms);
    return ERR_NONE;
}

/* --- Questions --- */

static enum error_code describe(struct replica *r, struct job *job,
                                const struct checksum_replica_request *in,
                                struct checksum_replica_response *out)
{
    enum error_code err = ERR_KAFKA_STORAGE_ERROR;
    mutex_lock(&r->lock);
    if (r->partition != nullptr && !state_is_removed(ENTRY(r)->state)) {
        struct log *log = partition_log(r->partition);
        int64_t committed = partition_high_watermark(r->partition);
        out->leader_epoch = partition_leader_epoch(r->partition);
        out->compacted =
            log_config_of(log)->compact_enabled || log_cleaned_offset(log) > log_start_offset(log);
        out->start = log_start_offset(log);
        out->end = in->newest ? log_last_stable_offset(log, committed) : committed;
        err = in->newest ? hold(r, job, in->step) : ERR_NONE;
    }
    mutex_unlock(&r->lock);
    return err;
}

static enum error_code answer(struct checksums *cs, struct replica *r, struct job *job,
                              const struct checksum_replica_request *in,
                              struct checksum_replica_response *out)
{
    enum error_code err = describe(r, job, in, out);
    if (err != ERR_NONE || in->step != COMPARISON_SUM)
        return err;
    if (out->end < in->bound)
        return ERR_OFFSET_NOT_AVAILABLE;
    if (out->start > in->from)
        return ERR_OFFSET_OUT_OF_RANGE;
    out->reached = in->from;
    err = in->newest ? sum_newest(cs, r, job, in, out) : sum_batches(cs, r, in, out);
    enum error_code since = describe(r, job, in, out);
    return since != ERR_NONE ? since : err;
}

void checksums_answer(struct checksums *cs, const struct checksum_replica_request *in,
                      struct checksum_replica_response *out)
{
    bool valid = in->step == COMPARISON_SUM
                     ? in->from >= 0 && in->from < in->to && in->to <= in->bound
                     : in->step == COMPARISON_SURVEY || in->step == COMPARISON_RELEASE;
    struct job *job = valid ? job_of(cs, in) : nullptr;
    struct replica *r = valid ? replicas_find(cs->replicas, in->topic_id, in->partition) : nullptr;
    enum error_code err = !valid         ? ERR_INVALID_REQUEST
                          : r == nullptr ? ERR_REPLICA_NOT_AVAILABLE
                                         : answer(cs, r, job, in, out);
    out->error_code = (int16_t)err;
    replica_unref(r);
}
