/*
 * Takes appended records to the disk. An acknowledgement with acks=all waits for this on every
 * in-sync replica.
 *
 * The usual path. An append only writes to the page cache, or to memory, and calls flush_queue().
 * Another thread then notes where the log ends, syncs without the replica's lock, and reports that
 * end as flushed. On a leader, that lets the high watermark advance. On a follower, it lets the
 * next fetch go out, whose offset tells the leader what is on this disk.
 *
 *   append -> flush_queue -> flush_begin -> sync of the segments, or of the journal -> flush_end
 *
 * A partition has one flush at a time, and all that is appended meanwhile goes into the next one.
 * So no timer has to gather appends: a lone append is synced at once, and a slow disk gets larger
 * flushes by itself. The lock is free during the sync, because a network thread that waited for it
 * would hold up all of its connections. Each log folder has its own threads, so a slow disk does
 * not take them from the others. Small flushes go to the folder's journal, which serves many
 * partitions with one sync (writer.h).
 *
 * What can go wrong:
 *
 * - The sync fails. The kernel may have dropped the unwritten pages, and reports that only once. A
 *   second sync would succeed and prove nothing. So the log has failed, and the replica goes
 *   offline.
 * - There is no file descriptor, or no room for the batches that wait in memory. Nothing is lost
 *   yet, so the replica stays online, and a later tick tries again.
 * - The log is truncated during the sync. The same offsets may have other records by now, so that
 *   flush does not count (log_flush_end()).
 * - The process dies. Records above the flushed end may or may not survive. This replica has not
 *   confirmed them, so the next start may keep the whole batches and cut the rest.
 *
 * With write.caching, records count before they are flushed, and flush.messages and flush.ms say
 * when a flush is due.
 */
#include <string.h>
#include <time.h>

#include "proto/base/clock.h"
#include "proto/base/mutant.h"
#include "proto/base/wakeup.h"
#include "replication/log/log_journal.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/writer.h"

static void flush_run(void *entry);

static void flush_turn(void *entry)
{
    struct replica_entry *e = entry;
    thread_set_role(&FLUSH);
    mutex_lock(&e->base.lock);
    bool taken = writer_take(replica_log_dir(e)->writer, e, WRITER_TURN);
    mutex_unlock(&e->base.lock); /* the writer needs this lock before it drops the reference */
    if (!taken)
        flush_run(e);
}

/* Takes over a reference. The replica stays in its log folder until the flush has ended. */
static void give_to_threads(void *entry)
{
    work_queue_add(replica_log_dir(entry)->flushers, flush_turn, entry);
}

/* The same for a flush that the journal has refused. */
static void give_back(void *entry)
{
    work_queue_add(replica_log_dir(entry)->flushers, flush_run, entry);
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
    if (write_back_defers(e))
        return;
    e->dirty = e->flush != FLUSH_IDLE; /* the next flush follows the one that is under way */
    if (e->dirty)
        return;
    e->flush = FLUSH_RUNNING;
    e->queued_ms = clock_monotonic_ms();
    atomic_fetch_add(&e->refs, 1); /* the queue's reference */
    if (!writer_take(replica_log_dir(e)->writer, e, WRITER_QUEUED))
        wakeup(give_to_threads, e);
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
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, nullptr);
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
    if (callbacks->follower_flushed != nullptr)
        callbacks->follower_flushed(callbacks->arg, partition_leader(p), e->base.topic_id,
                                    e->base.index);
}

static void rolls_pace(const struct replica_entry *e, struct log *log)
{
    struct log_dir *dir = replica_log_dir(e);
    int64_t pause_ms = disk_budget_roll_pause_ms(e->flushed_ms - e->queued_ms);
    if (e->flushes_new_files && pause_ms > 0 && e->flushed_ms + pause_ms > dir->rolls_from_ms)
        dir->rolls_from_ms = e->flushed_ms + pause_ms;
    log_put_off_rolls(log, dir->rolls_from_ms);
}

void flush_finish(struct replica_entry *e, struct log_flush *flush, int sync_error, bool holds)
{
    struct partition *p = e->base.partition;
    struct partition_effects fx = {0};
    if (loan_hides(e)) {
        e->loan.flush = memcpy(mem_alloc(sizeof(*flush)), flush, sizeof(*flush));
        e->loan.flush_error = sync_error;
        return;
    }
    flush_ended(e);
    e->flushed_ms = clock_monotonic_ms();
    if (p == nullptr) { /* the replica was removed meanwhile */
        /* The shelf syncs the log again, but the kernel reports a lost write only once. */
        if (sync_error != 0 && e->shelved == SHELF_GOING && e->left != nullptr)
            (void)!log_flush_end(partition_log(e->left), flush, sync_error);
        else
            log_flush_drop(flush);
        return;
    }
    enum error_code err = log_flush_end(partition_log(p), flush, sync_error);
    if (log_is_failed(partition_log(p)) || e->state == REPLICA_FAILING) {
        replica_offline(e, sync_error < 0 ? strerror(-sync_error) : "flush");
        return;
    }
    rolls_pace(e, partition_log(p));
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
    if (err == ERR_NONE && (e->dirty || flush_is_due(e)) && !MUTANT(MUTANT_FLUSH_FORGETS_NEXT))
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
struct log *flush_begin(struct replica_entry *e, struct log_flush *flush, bool syncs)
{
    mutex_lock(&e->base.lock);
    struct partition *p = e->base.partition;
    e->dirty = loan_hides(e); /* then it is queued again when the loan ends */
    /* The log stays open during the flush. A replica goes offline only after it, and a removed one
     * keeps its log until the last reference is gone. */
    struct log *log = p != nullptr ? partition_log(p) : nullptr;
    bool any = log != nullptr && (!syncs || flush_write_held(e)) && log_flush_begin(log, flush);
    e->flushes_new_files = any && log_has_new_files(log);
    if (any && !syncs)
        writer_offer(replica_log_dir(e)->writer, log, flush);
    if (!any) {
        /* Another thread (a clean stop) has flushed the log already. A follower's fetcher may still
         * wait for the callback. */
        flush_ended(e);
        if (log != nullptr && (e->state == REPLICA_FAILING || log_is_failed(log)))
            replica_offline(e, "flush");
        else if (log != nullptr && partition_role(p) == PARTITION_FOLLOWER)
            follower_flushed(e, p);
    }
    mutex_unlock(&e->base.lock);
    return any ? log : nullptr;
}

void flush_end(struct replica_entry *e, struct log_flush *flush, int sync_error, bool holds)
{
    mutex_lock(&e->base.lock);
    flush_finish(e, flush, sync_error, holds);
    mutex_unlock(&e->base.lock);
}

void flush_pass_on(struct replica_entry *e, struct log_flush *flush)
{
    log_flush_drop(flush);
    atomic_fetch_add(&e->refs, 1); /* the queue's reference */
    wakeup(give_back, e);
}

static void flush_run(void *entry)
{
    struct replica_entry *e = entry;
    struct log_dir *dir = replica_log_dir(e);
    struct log_flush flush = {0};
    thread_set_role(&FLUSH);
    struct log *log = flush_begin(e, &flush, true);
    if (log != nullptr) {
        flush.helpers = e->owner->options.flush_threads / ++dir->flushers_busy - 1;
        int err = writer_sync_segments(dir->writer, log, &flush);
        dir->flushers_busy--;
        wakeups_hold();
        flush_end(e, &flush, err, false);
        wakeups_release();
    }
    replica_unref(&e->base);
}
