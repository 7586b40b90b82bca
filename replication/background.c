/*
 * The background thread of the replicas: ticks, checkpoints and retention.
 *
 * Only busy replicas get ticks. A replica is busy from any change until a tick finds that time
 * alone cannot change it any more. While no replica is busy, the checkpoints stay as they are.
 */
#include "proto/base/clock.h"
#include "replication/journal/writer.h"
#include "replication/log/log_internal.h"
#include "replication/partition/partition_retention.h"
#include "replication/replicas_internal.h"
#include "replication/strays.h"

#define TICK_MS       250
#define TICK_EMPTY_MS 1000  /* while there are no replicas */
#define STRAYS_MS     60000 /* between two measurements of what is set aside */

struct age replicas_age(const struct replicas *rs)
{
    const struct replicas_callbacks *callbacks = &rs->options.callbacks;
    return callbacks->age != NULL ? callbacks->age(callbacks->arg)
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
    if (e->base.partition == NULL)
        return false;
    const struct log *log = partition_log(e->base.partition);
    bool flush_comes = e->flushing || flush_is_due(e) || log_flush_is_due(log, INT64_MAX - 1);
    return flush_comes || log->deleted.count > 0 ||
           !partition_is_settled(e->base.partition, now_ms);
}

/* With `checkpointed`, the checkpoints were written since retention last ran. Only then may the
 * files of deleted segments be removed. Until then, the next start needs them to see why the log
 * begins later. */
static void tick_one(struct replica *r, struct age age, bool checkpointed)
{
    struct replica_entry *e = ENTRY(r);
    struct partition_effects fx = {0};
    mutex_lock(&r->lock);
    int64_t now_ms = clock_monotonic_ms();
    bool removed = e->removed;
    if (r->partition != NULL) {
        replica_note_places(e);
        partition_check_starts(r->partition, age);
        partition_tick(r->partition, now_ms, &fx);
        replica_effects(e, &fx);
        if (!e->flushing && flush_is_due(e))
            flush_queue(e);
        int err = e->owner->dirs[e->log_dir].checkpoints_error;
        if (checkpointed && (err == 0 || fs_is_full(err))) /* a full disk needs the room first */
            log_remove_deleted(partition_log(r->partition), age.ms);
    }
    e->busy = false;
    if (needs_ticks(e, now_ms))
        replica_set_busy(e);
    mutex_unlock(&r->lock);
    if (removed)
        (void)replica_remove(e);
}

/* Returns whether any replica was busy. */
static bool tick_busy(struct replicas *rs, struct age age, bool checkpointed)
{
    mutex_lock(&rs->busy_lock);
    struct replica_keys busy = rs->busy;
    rs->busy = (struct replica_keys){0};
    mutex_unlock(&rs->busy_lock);
    for (size_t i = 0; i < busy.keys.count && !atomic_load(&rs->stopping); i++) {
        const struct replica_key *key = &busy.keys.items[i];
        struct replica *r = replicas_find(rs, key->topic_id, key->index);
        if (r != NULL)
            tick_one(r, age, checkpointed);
        replica_unref(r);
    }
    bool any = busy.keys.count > 0;
    vec_deinit(&busy.keys);
    return any;
}

static void retention_one(void *arg, struct replica *r)
{
    const struct age *age = arg;
    mutex_lock(&r->lock);
    if (r->partition != NULL && !atomic_load(&ENTRY(r)->owner->stopping)) {
        struct log *log = partition_log(r->partition);
        size_t segments = log->segments.count;
        int gone = partition_apply_retention(r->partition, *age);
        if (gone > 0 || log->segments.count != segments)
            ENTRY(r)->as_closed = false;
        if (gone > 0 && log->deleted.items[log->deleted.count - 1].segment->journaled)
            writer_hurry(ENTRY(r)->owner->dirs[ENTRY(r)->log_dir].writer);
        replica_changed(ENTRY(r));
    }
    mutex_unlock(&r->lock);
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

void background_run(void *arg)
{
    struct replicas *rs = arg;
    int64_t checkpoint_ms = clock_monotonic_ms(), retention_ms = checkpoint_ms;
    int64_t strays_ms = checkpoint_ms;
    bool changed = true; /* since the checkpoints were written */
    replicas_each(rs, first_tick_ask, NULL);
    while (!rest_for(&rs->rest, tick_ms(rs))) {
        int64_t now_ms = clock_monotonic_ms();
        struct age age = replicas_age(rs);
        bool asked = atomic_exchange(&rs->checkpoint_now, false);
        changed = tick_busy(rs, age, false) || changed || asked;
        reserve_tick(rs);
        dirs_check(rs);
        if (asked || now_ms - checkpoint_ms >= rs->options.checkpoint_interval_ms) {
            checkpoint_ms = now_ms;
            dirs_glance(rs);
            changed = changed && !checkpoints_write(rs);
            changed = tick_busy(rs, age, true) || changed;
        }
        if (now_ms - retention_ms >= rs->options.retention_check_interval_ms) {
            retention_ms = now_ms;
            replicas_each(rs, retention_one, &age);
        }
        if (now_ms - strays_ms >= STRAYS_MS) {
            strays_ms = now_ms;
            strays_measure(rs);
        }
    }
}
