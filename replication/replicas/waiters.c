/* Requests that wait for a partition. */
#include "replication/replicas/replicas_internal.h"

/* The error for a batch that was appended and may still be committed. Clients take the original
 * errors as a sign that the batch was not appended. They would send it again together with other
 * records, and then it would be in the log twice. */
static enum error_code after_append(enum error_code err)
{
    return err == ERR_NOT_LEADER_OR_FOLLOWER || err == ERR_KAFKA_STORAGE_ERROR
               ? ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND
               : err;
}

/* Whether the request need not wait, because its condition is true or *err is set. The replica's
 * lock is held. */
static bool ready(const struct replica_entry *e, const struct waiter *w, enum error_code *err)
{
    struct partition *p = e->base.partition;
    *err = ERR_NONE;
    if (state_is_removed(e->state)) {
        *err = ERR_UNKNOWN_TOPIC_OR_PARTITION;
        return true;
    }
    bool appended = w->kind == WAIT_HIGH_WATERMARK;
    if (p == nullptr || e->state == REPLICA_FAILING) {
        *err = appended ? after_append(ERR_KAFKA_STORAGE_ERROR) : ERR_KAFKA_STORAGE_ERROR;
        return true;
    }
    /* The log was truncated since the append, so the offset may belong to another batch now. */
    if (appended && w->cuts != e->cuts) {
        *err = after_append(ERR_NOT_LEADER_OR_FOLLOWER);
        return true;
    }
    /* Consumers may read from a follower as well. And a leader that has become a follower learns
     * there whether an appended batch is committed. */
    bool leads = partition_role(p) == PARTITION_LEADER;
    if (!leads && !appended && w->kind != WAIT_COMMITTED_DATA && w->kind != WAIT_TIER_LOAD) {
        *err = ERR_NOT_LEADER_OR_FOLLOWER;
        return true;
    }
    switch (w->kind) {
    case WAIT_HIGH_WATERMARK:
        if (partition_high_watermark(p) >= w->offset)
            return true;
        /* The high watermark does not move while the ISR is too small. If the ISR shrank before
         * this request came, no later event would wake the request. */
        if (leads && partition_is_under_min_isr(p))
            *err = ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
        return *err != ERR_NONE;
    case WAIT_COMMITTED_DATA:
        return partition_high_watermark(p) > w->offset;
    case WAIT_LOW_WATERMARK:
        return partition_low_watermark(p) >= w->offset;
    case WAIT_TIER_LOAD:
        return e->tier_loads != w->offset;
    case WAIT_APPENDED_DATA:
        return log_end_offset(partition_log(p)) > w->offset;
    }
    return true;
}

static struct list *list_of(struct replica_entry *e, enum waiter_kind kind)
{
    return kind == WAIT_APPENDED_DATA ? &e->followers : &e->waiters;
}

bool waiter_park(struct replica *r, struct waiter *w, enum error_code *err)
{
    struct replica_entry *e = ENTRY(r);
    mutex_lock(&r->lock);
    bool now = ready(e, w, err);
    if (!now) {
        w->replica = r;
        atomic_fetch_add(&e->refs, 1);
        list_push_back(list_of(e, w->kind), &w->link);
    }
    mutex_unlock(&r->lock);
    return !now;
}

void waiter_remove(struct waiter *w)
{
    struct replica *r = w->replica;
    if (w->watcher != nullptr)
        watcher_unpark(w);
    if (r == nullptr)
        return;
    mutex_lock(&r->lock);
    list_remove(&w->link);
    mutex_unlock(&r->lock);
    w->replica = nullptr;
    replica_unref(r);
}

/* The waiter keeps its reference to the replica until its owner removes it. wake() only posts a
 * message, and the replica must not be freed while its lock is held. */
static void wake(struct waiter *w, enum error_code err)
{
    list_remove(&w->link);
    w->wake(w, err);
}

void waiters_wake(struct replica_entry *e, enum waiter_kind kind, enum error_code err)
{
    struct list *list = list_of(e, kind);
    LIST_FOR_EACH (w, list, struct waiter, link)
        if (w->kind == kind)
            wake(w, err);
}

void waiters_wake_watermark(struct replica_entry *e, int64_t high_watermark)
{
    LIST_FOR_EACH (w, &e->waiters, struct waiter, link)
        if (w->kind == WAIT_COMMITTED_DATA ||
            (w->kind == WAIT_HIGH_WATERMARK && w->offset <= high_watermark))
            wake(w, ERR_NONE);
}

void waiters_wake_low_watermark(struct replica_entry *e, int64_t low_watermark)
{
    LIST_FOR_EACH (w, &e->waiters, struct waiter, link)
        if (w->kind == WAIT_LOW_WATERMARK && w->offset <= low_watermark)
            wake(w, ERR_NONE);
}

void waiters_wake_all(struct replica_entry *e, enum error_code err)
{
    watches_fire(e);
    waiters_wake(e, WAIT_APPENDED_DATA, err);
    LIST_FOR_EACH (w, &e->waiters, struct waiter, link)
        wake(w, w->kind == WAIT_HIGH_WATERMARK ? after_append(err) : err);
}

void waiters_role_changed(struct replica_entry *e)
{
    waiters_wake(e, WAIT_APPENDED_DATA, ERR_NOT_LEADER_OR_FOLLOWER);
    LIST_FOR_EACH (w, &e->waiters, struct waiter, link)
        if (w->kind != WAIT_HIGH_WATERMARK)
            wake(w, ERR_NOT_LEADER_OR_FOLLOWER);
}

void waiters_cut(struct replica_entry *e, int64_t offset)
{
    e->cuts++;
    watches_fire(e);
    LIST_FOR_EACH (w, &e->waiters, struct waiter, link)
        if (w->kind == WAIT_HIGH_WATERMARK && w->offset > offset)
            wake(w, after_append(ERR_NOT_LEADER_OR_FOLLOWER));
}
