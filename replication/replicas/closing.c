/*
 * What a clean stop does to the logs. All records are flushed and the journals are emptied, however
 * long that takes. Then each log that has changed stores its indexes and its producers, which takes
 * several syncs. If there is no time for that, the next start recovers the logs as after a crash. A
 * supervisor would soon kill the process anyway.
 */
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "replication/log/log_journal.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/writer.h"

constexpr int CLOSE_MS = 20000;
constexpr int THREADS_MAX = 16; /* a file system combines syncs that come at the same time */
constexpr int REPLICAS_A_THREAD = 64;

struct closing {
    VEC(struct replica *) replicas; /* the table has their references */
    int64_t deadline_ms;
    bool has_journal; /* one could not be emptied */
    /* Returns whether it succeeded. The replica's lock is held. */
    bool (*step)(struct closing *c, struct replica_entry *e);
    atomic_size_t next;
    atomic_int failed, late;
};

static bool flush_step(struct closing *c, struct replica_entry *e)
{
    (void)c;
    struct log *log = partition_log(e->base.partition);
    struct log_flush flush = {0};
    enum error_code err = ERR_NONE;
    while (err == ERR_NONE && log_flush_begin(log, &flush))
        err = log_flush_end(log, &flush, log_flush_sync(log, &flush));
    return err == ERR_NONE && !log_is_failed(log) &&
           log_flushed_end_offset(log) == log_end_offset(log);
}

static bool checkpoint_step(struct closing *c, struct replica_entry *e)
{
    struct log *log = partition_log(e->base.partition);
    if (!c->has_journal && !atomic_load(&replica_log_dir(e)->failed))
        log_forget_journal(log);
    if (e->as_closed)
        return true;
    if (log_flushed_end_offset(log) < log_end_offset(log))
        return false;
    if (clock_monotonic_ms() < c->deadline_ms)
        return log_checkpoint(log) == ERR_NONE;
    atomic_fetch_add(&c->late, 1);
    return false;
}

static void steps_run(void *arg)
{
    struct closing *c = arg;
    waiting_allow_begin(); /* the network threads have ended */
    for (size_t i; (i = atomic_fetch_add(&c->next, 1)) < c->replicas.count;) {
        struct replica *r = c->replicas.items[i];
        mutex_lock(&r->lock);
        if (r->partition == nullptr || !c->step(c, ENTRY(r)))
            atomic_fetch_add(&c->failed, 1);
        mutex_unlock(&r->lock);
    }
    waiting_allow_end();
}

static void step_all(struct closing *c, bool (*step)(struct closing *, struct replica_entry *))
{
    struct work_queue *queue = work_queue_new("closing", THREADS_MAX);
    c->step = step;
    atomic_store(&c->next, 0);
    for (size_t i = 0; i < c->replicas.count / REPLICAS_A_THREAD; i++)
        work_queue_run(queue, steps_run, c);
    steps_run(c);
    work_queue_free(queue);
}

static void take(void *arg, struct replica *r)
{
    struct closing *c = arg;
    mutex_lock(&r->lock);
    waiters_wake_all(ENTRY(r), ERR_NOT_LEADER_OR_FOLLOWER);
    mutex_unlock(&r->lock);
    vec_push(&c->replicas, r);
}

bool closing_run(struct replicas *rs)
{
    int64_t limit_ms = rs->options.close_ms != 0 ? rs->options.close_ms : CLOSE_MS;
    struct closing c = {.deadline_ms = clock_monotonic_ms() + limit_ms};
    replicas_each(rs, take, &c);
    step_all(&c, flush_step);
    FOR_EACH (dir, rs->dirs, rs->dirs_count)
        c.has_journal |= !writer_close(dir->writer);
    step_all(&c, checkpoint_step);
    if (atomic_load(&c.late) > 0)
        LOG_WARN("there is no time to close all logs cleanly",
                 "left=%d of=%zu next=\"their records are on disk, the next start recovers them\"",
                 atomic_load(&c.late), c.replicas.count);
    vec_deinit(&c.replicas);
    return atomic_load(&c.failed) == 0 && !c.has_journal;
}
