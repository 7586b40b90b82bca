/*
 * The background thread of the replicas gives them ticks. It waits for no disk: it asks the keeper
 * of each log folder for checkpoints and retention.
 *
 * Only busy replicas get ticks. A replica is busy from any change until a tick finds that time
 * alone cannot change it any more. While no replica is busy, the checkpoints stay as they are.
 */
#include "proto/base/clock.h"
#include "replication/log/log_owner.h"
#include "replication/partition/partition_retention.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/strays.h"

constexpr int TICK_MS = 250;
constexpr int TICK_EMPTY_MS = 1000; /* while there are no replicas */
constexpr int STRAYS_MS = 60000;    /* between two measurements of what is set aside */

struct age replicas_age(const struct replicas *rs)
{
    const struct replicas_callbacks *callbacks = &rs->options.callbacks;
    return callbacks->age != nullptr ? callbacks->age(callbacks->arg)
                                     : (struct age){clock_wall_ms(), true};
}

void replica_set_busy(struct replica_entry *e)
{
    struct replicas *rs = e->owner;
    if (e->busy || !rs->ticking)
        return;
    e->busy = true;
    mutex_lock(&rs->busy_lock);
    vec_push(&rs->busy.keys, replica_key(e->base.topic_id, e->base.index));
    mutex_unlock(&rs->busy_lock);
}

static bool needs_ticks(const struct replica_entry *e, int64_t now_ms)
{
    if (e->base.partition == nullptr)
        return false;
    const struct log *log = partition_log(e->base.partition);
    bool flush_comes =
        e->flush != FLUSH_IDLE || flush_is_due(e) || log_flush_is_due(log, INT64_MAX - 1);
    return flush_comes || log_last_deleted(log) != nullptr ||
           !partition_is_settled(e->base.partition, now_ms);
}

static void tick_one(struct replica *r)
{
    struct replica_entry *e = ENTRY(r);
    struct partition_effects fx = {0};
    mutex_lock(&r->lock);
    int64_t now_ms = clock_monotonic_ms();
    bool removed = state_is_removed(e->state), unwritten = false;
    if (r->partition != nullptr) {
        replica_note_places(e);
        partition_tick(r->partition, now_ms, &fx);
        replica_effects(e, &fx);
        if (e->flush == FLUSH_IDLE && flush_is_due(e))
            flush_queue(e);
        unwritten = e->write_caching && write_back_tick(e, now_ms);
        if (log_last_deleted(partition_log(r->partition)) != nullptr)
            atomic_store(&replica_log_dir(e)->has_deleted, true);
    }
    atomic_store(&replica_log_dir(e)->changed, true);
    e->busy = false;
    if (unwritten || needs_ticks(e, now_ms))
        replica_set_busy(e);
    mutex_unlock(&r->lock);
    if (removed)
        (void)replica_remove(e);
}

static void tick_busy(struct replicas *rs)
{
    mutex_lock(&rs->busy_lock);
    struct replica_keys busy = rs->busy;
    rs->busy = (struct replica_keys){0};
    mutex_unlock(&rs->busy_lock);
    for (size_t i = 0; i < busy.keys.count && !atomic_load(&rs->stopping); i++) {
        const struct replica_key *key = &busy.keys.items[i];
        struct replica *r = replicas_find(rs, key->topic_id, key->index);
        if (r != nullptr)
            tick_one(r);
        replica_unref(r);
    }
    vec_deinit(&busy.keys);
}

static int64_t tick_ms(struct replicas *rs)
{
    mutex_lock(&rs->lock);
    int64_t ms = rs->table.count > 0 ? TICK_MS : TICK_EMPTY_MS;
    mutex_unlock(&rs->lock);
    return ms;
}

static void first_tick_ask(void *arg, struct replica *r)
{
    (void)arg;
    mutex_lock(&r->lock);
    replica_set_busy(ENTRY(r));
    mutex_unlock(&r->lock);
}

static void measure(void *rs)
{
    strays_measure(rs);
}

void background_run(void *arg)
{
    struct replicas *rs = arg;
    int64_t checkpoint_ms = clock_monotonic_ms(), retention_ms = checkpoint_ms;
    int64_t strays_ms = checkpoint_ms;
    replicas_each(rs, first_tick_ask, nullptr);
    while (!rest_for(&rs->rest, tick_ms(rs))) {
        int64_t now_ms = clock_monotonic_ms();
        (void)replicas_age(rs); /* so the clock notices a jump when it happens (age_clock.h) */
        bool asked = atomic_exchange(&rs->checkpoint_now, false);
        unsigned chores = 0;
        tick_busy(rs);
        if (asked || now_ms - checkpoint_ms >= rs->options.checkpoint_interval_ms) {
            checkpoint_ms = now_ms;
            chores |= CHORE_CHECKPOINT;
        }
        if (now_ms - retention_ms >= rs->options.retention_check_interval_ms) {
            retention_ms = now_ms;
            chores |= CHORE_RETENTION;
        }
        FOR_EACH (dir, rs->dirs, rs->dirs_count) {
            bool unwell = dir->suspect || dir->full || dir->disk.lacked_room || dir->failed ||
                          dir->outage.troubled;
            if (asked)
                atomic_store(&dir->changed, true);
            keeper_ask(dir, chores | (unwell ? CHORE_CHECK : 0));
        }
        if (now_ms - strays_ms >= STRAYS_MS) {
            strays_ms = now_ms;
            work_queue_add(rs->measurer, measure, rs);
        }
    }
}
