/*
 * Group commit. A partition has one flush at a time, and what is appended meanwhile waits for the
 * next one. Each log folder has threads that flush several partitions in parallel. Small flushes go
 * to the folder's journal instead, which takes all that wait at once (journal/writer.h).
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/base/clock.h"
#include "proto/base/wakeup.h"
#include "replication/journal/writer.h"
#include "replication/log/log_journal.h"
#include "replication/replicas_internal.h"

/* The replica does not move to another log folder until the flush has ended. */
static void push_for_threads(struct replica_entry *e)
{
    struct flushers *f = &replica_log_dir(e)->flushers;
    mutex_lock(&f->lock);
    list_push_back(&f->queue, &e->flush_link);
    mutex_unlock(&f->lock);
}

/* Returns false if the journal takes the flush, or if one is under way, after which the next one
 * follows. Otherwise the caller makes sure that a thread takes one entry from the queue. */
static bool push(struct replica_entry *e)
{
    e->dirty = e->flush != FLUSH_IDLE;
    if (e->dirty)
        return false;
    e->flush = FLUSH_RUNNING;
    atomic_fetch_add(&e->refs, 1); /* the queue's reference */
    if (e->base.partition != NULL && writer_take(replica_log_dir(e)->writer, e))
        return false;
    push_for_threads(e);
    return true;
}

static void wake_one(void *flush_work)
{
    sem_post(flush_work);
}

bool flush_is_due(const struct replica_entry *e)
{
    const struct log *log = partition_log(e->base.partition);
    if (e->state == REPLICA_REPLACING)
        return false;
    if (log_start_is_behind(log))
        return true;
    if (log_flushed_end_offset(log) >= log_end_offset(log))
        return false;
    return !e->write_caching || log_flush_is_due(log, clock_monotonic_ms() - e->flushed_ms);
}

void flush_queue(struct replica_entry *e)
{
    if (push(e))
        wakeup(wake_one, &replica_log_dir(e)->flushers.work);
}

static void flush_ended(struct replica_entry *e)
{
    CHECK(e->flush == FLUSH_RUNNING || e->flush == FLUSH_LAST);
    e->flush = e->flush == FLUSH_LAST ? FLUSH_PAUSED : FLUSH_IDLE;
}

void flush_await(struct replica_entry *e, enum flush_state state)
{
    while (e->flush != state) {
        mutex_unlock(&e->base.lock);
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
        mutex_lock(&e->base.lock);
    }
}

void flush_pause(struct replica_entry *e)
{
    e->flush = e->flush == FLUSH_IDLE ? FLUSH_PAUSED : FLUSH_LAST;
    flush_await(e, FLUSH_PAUSED);
}

void flush_continue(struct replica_entry *e)
{
    CHECK(e->flush == FLUSH_PAUSED);
    e->flush = FLUSH_IDLE;
    if (e->state == REPLICA_FAILING)
        replica_offline(e, "flush");
    else if (state_is_open(e->state) && (e->dirty || flush_is_due(e)))
        flush_queue(e);
}

static void follower_flushed(const struct replica_entry *e, const struct partition *p)
{
    const struct replicas_callbacks *callbacks = &e->owner->options.callbacks;
    if (callbacks->follower_flushed != NULL)
        callbacks->follower_flushed(callbacks->arg, partition_leader(p), e->base.topic_id,
                                    e->base.index);
}

/* Takes over the result of a sync. The replica's lock is held. Returns true if the next flush is
 * due. With `holds`, the next appends may wait in memory. */
static bool flush_finish(struct replica_entry *e, struct log_flush *flush, int sync_error,
                         bool holds)
{
    struct partition *p = e->base.partition;
    struct partition_effects fx = {0};
    if (loan_hides(e)) {
        e->loan.flush = memcpy(mem_alloc(sizeof(*flush)), flush, sizeof(*flush));
        e->loan.flush_error = sync_error;
        return false;
    }
    flush_ended(e);
    e->flushed_ms = clock_monotonic_ms();
    if (p == NULL) { /* the replica was removed meanwhile */
        /* The shelf syncs the log again, but the kernel reports a lost write only once. */
        if (sync_error != 0 && e->shelved == SHELF_GOING && e->left != NULL)
            (void)!log_flush_end(partition_log(e->left), flush, sync_error);
        else
            log_flush_drop(flush);
        return false;
    }
    enum error_code err = log_flush_end(partition_log(p), flush, sync_error);
    if (log_is_failed(partition_log(p)) || e->state == REPLICA_FAILING) {
        replica_offline(e, sync_error < 0 ? strerror(-sync_error) : "flush");
        return false;
    }
    log_hold_appends(partition_log(p), holds && !e->write_caching);
    if (partition_role(p) == PARTITION_LEADER) {
        partition_flushed(p, clock_monotonic_ms(), &fx);
        waiters_wake_low_watermark(e, partition_low_watermark(p));
    } else {
        follower_flushed(e, p);
    }
    replica_effects(e, &fx);
    if (err != ERR_NONE && log_met_full_disk(partition_log(p)))
        reserve_give(e->owner, e->log_dir);
    /* One flush takes only a few segments, and more may have been closed meanwhile. After an error,
     * the next tick tries again. */
    return err == ERR_NONE && (e->dirty || flush_is_due(e));
}

void flush_resume(struct replica_entry *e, struct log_flush *flush, int sync_error)
{
    if (flush_finish(e, flush, sync_error, false))
        flush_queue(e);
}

bool flush_write_held(struct replica_entry *e)
{
    struct log *log = partition_log(e->base.partition);
    if (!fs_is_full(log_write_held(log)))
        return true;
    reserve_give(e->owner, e->log_dir);
    return !fs_is_full(log_write_held(log));
}

/* A flush that `syncs` its segments waits for a later tick if held batches find no room. Within the
 * sync, that error would take the replica offline. */
static struct log *begin(struct replica_entry *e, struct log_flush *flush, bool syncs)
{
    mutex_lock(&e->base.lock);
    struct partition *p = e->base.partition;
    e->dirty = loan_hides(e); /* then it is queued again when the loan ends */
    /* The log stays open during the flush. A replica goes offline only after it, and a removed one
     * keeps its log until the last reference is gone. */
    struct log *log = p != NULL ? partition_log(p) : NULL;
    if (log != NULL && !log_may_journal(log))
        writer_prepare(replica_log_dir(e)->writer, log);
    bool any = log != NULL && (!syncs || flush_write_held(e)) && log_flush_begin(log, flush);
    if (!any) {
        /* Another thread (a clean stop) has flushed the log already. A follower's fetcher may still
         * wait for the callback. */
        flush_ended(e);
        if (log != NULL && (e->state == REPLICA_FAILING || log_is_failed(log)))
            replica_offline(e, "flush");
        else if (log != NULL && partition_role(p) == PARTITION_FOLLOWER)
            follower_flushed(e, p);
    }
    mutex_unlock(&e->base.lock);
    return any ? log : NULL;
}

struct log *flush_begin(struct replica_entry *e, struct log_flush *flush)
{
    return begin(e, flush, false);
}

void flush_journaled(struct replica_entry *e, struct log_flush *flush, bool holds)
{
    mutex_lock(&e->base.lock);
    if (flush_finish(e, flush, 0, holds))
        flush_queue(e);
    mutex_unlock(&e->base.lock);
}

void flush_pass_on(struct replica_entry *e, struct log_flush *flush)
{
    log_flush_drop(flush);
    atomic_fetch_add(&e->refs, 1); /* the queue's reference */
    struct flushers *f = &replica_log_dir(e)->flushers;
    push_for_threads(e);
    wakeup(wake_one, &f->work);
}

/* Returns true if the replica is in the queue again, and no thread was woken for it. */
static bool flush_one(struct replica_entry *e)
{
    struct log_flush flush = {0};
    struct log *log = begin(e, &flush, true);
    if (log == NULL)
        return false;
    int rc = writer_sync_segments(replica_log_dir(e)->writer, log, &flush);
    wakeups_hold();
    mutex_lock(&e->base.lock);
    bool again = flush_finish(e, &flush, rc, false) && push(e);
    mutex_unlock(&e->base.lock);
    wakeups_release();
    return again;
}

static void flush_run(void *arg);

static int thread_add(struct log_dir *dir) HOLDS(dir->flushers.lock)
{
    char name[32];
    pthread_t thread;
    snprintf(name, sizeof(name), "flush-%zu", dir->flushers.threads.count);
    int rc = thread_start(&thread, &FLUSH, name, flush_run, dir);
    if (rc == 0)
        vec_push(&dir->flushers.threads, thread);
    return rc;
}

/* The last free thread starts another one, so that the next flush need not wait for this one. */
static struct replica_entry *take(struct log_dir *dir)
{
    const struct replicas *rs = dir->owner;
    mutex_lock(&dir->flushers.lock);
    struct list *link = list_pop_front(&dir->flushers.queue);
    int count = (int)dir->flushers.threads.count;
    if (link != NULL && atomic_fetch_add(&dir->flushers.busy, 1) + 1 == count &&
        count < rs->options.flush_threads && !atomic_load(&rs->stopping))
        (void)thread_add(dir); /* the next flush tries again */
    mutex_unlock(&dir->flushers.lock);
    return link != NULL ? CONTAINER_OF(link, struct replica_entry, flush_link) : NULL;
}

static void flush_run(void *arg)
{
    struct log_dir *dir = arg;
    for (bool again = false;;) {
        if (!again)
            semaphore_wait(&dir->flushers.work, 1);
        struct replica_entry *e = take(dir);
        again = false;
        if (e == NULL) {
            if (atomic_load(&dir->owner->stopping))
                return;
            continue;
        }
        again = flush_one(e);
        replica_unref(&e->base);
        atomic_fetch_sub(&dir->flushers.busy, 1);
    }
}

static int start_in(struct log_dir *dir)
{
    mutex_init(&dir->flushers.lock);
    list_init(&dir->flushers.queue);
    sem_init(&dir->flushers.work, 0, 0);
    mutex_lock(&dir->flushers.lock);
    int rc = thread_add(dir);
    mutex_unlock(&dir->flushers.lock);
    return rc;
}

int flush_start(struct replicas *rs)
{
    int rc = 0;
    for (int i = 0; i < rs->dirs_count && rc == 0; i++)
        rc = start_in(&rs->dirs[i]);
    return rc;
}

static void stop_in(struct log_dir *dir)
{
    writer_stop(dir->writer);
    mutex_lock(&dir->flushers.lock);
    size_t count = dir->flushers.threads.count; /* a node that stops starts no more */
    mutex_unlock(&dir->flushers.lock);
    for (size_t i = 0; i < count; i++)
        sem_post(&dir->flushers.work);
    for (size_t i = 0; i < count; i++)
        pthread_join(dir->flushers.threads.items[i], NULL);
    vec_deinit(&dir->flushers.threads);
    sem_destroy(&dir->flushers.work);
    mutex_deinit(&dir->flushers.lock);
}

void flush_stop(struct replicas *rs)
{
    FOR_EACH (dir, rs->dirs, rs->dirs_count)
        stop_in(dir);
}
