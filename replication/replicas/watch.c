/* A watch belongs to its session and to its replica. The one that lets it go last frees it. */
#include "replication/replicas/watch.h"

#include <stdlib.h>

#include "replication/replicas/replicas_internal.h"

struct watcher {
    atomic_int refs;
    struct mutex lock;
    /* guarded by lock */
    struct list fired;   /* struct watch.fired_link */
    struct list waiters; /* struct waiter.link */
    int64_t heard_ms;
    bool closed;
};

struct watch {
    /* constant */
    struct watcher *watcher; /* with a reference */
    int32_t follower;        /* -1: a consumer */
    int64_t offset;

    struct list link; /* guarded by the replica's lock */

    /* guarded by the watcher's lock */
    struct list fired_link;
    void *owner;
    bool fired;
    _Atomic bool ended; /* may be read without the lock */
    int64_t heard_ms;   /* the watcher's heard_ms when the watch ended */
};

/* --- The session's side --- */

struct watcher *watcher_new(void)
{
    struct watcher *w = mem_zalloc(sizeof(*w));
    atomic_init(&w->refs, 1);
    mutex_init(&w->lock);
    list_init(&w->fired);
    list_init(&w->waiters);
    return w;
}

struct watcher *watcher_ref(struct watcher *w)
{
    atomic_fetch_add(&w->refs, 1);
    return w;
}

void watcher_unref(struct watcher *w)
{
    if (w == nullptr || atomic_fetch_sub(&w->refs, 1) > 1)
        return;
    mutex_deinit(&w->lock);
    free(w);
}

static void watcher_wake(struct watcher *w) HOLDS(w->lock)
{
    LIST_FOR_EACH (waiter, &w->waiters, struct waiter, link) {
        list_remove(&waiter->link);
        waiter->wake(waiter, ERR_NONE);
    }
}

void watcher_close(struct watcher *w)
{
    mutex_lock(&w->lock);
    w->closed = true;
    watcher_wake(w);
    mutex_unlock(&w->lock);
    watcher_unref(w);
}

void watcher_heard(struct watcher *w, int64_t now_ms)
{
    mutex_lock(&w->lock);
    w->heard_ms = now_ms;
    mutex_unlock(&w->lock);
}

void *watcher_take(struct watcher *w)
{
    void *owner = nullptr;
    struct list *link;
    mutex_lock(&w->lock);
    while (owner == nullptr && (link = list_pop_front(&w->fired)) != nullptr)
        owner = CONTAINER_OF(link, struct watch, fired_link)->owner;
    mutex_unlock(&w->lock);
    return owner;
}

bool watcher_park(struct waiter *waiter)
{
    struct watcher *w = waiter->watcher;
    mutex_lock(&w->lock);
    bool parks = list_is_empty(&w->fired) && !w->closed;
    waiter->watcher = parks ? watcher_ref(w) : nullptr;
    if (parks)
        list_push_back(&w->waiters, &waiter->link);
    mutex_unlock(&w->lock);
    return parks;
}

void watcher_unpark(struct waiter *waiter)
{
    struct watcher *w = waiter->watcher;
    mutex_lock(&w->lock);
    list_remove(&waiter->link);
    mutex_unlock(&w->lock);
    waiter->watcher = nullptr;
    watcher_unref(w);
}

void watch_set_owner(struct watch *watch, void *owner)
{
    mutex_lock(&watch->watcher->lock);
    watch->owner = owner;
    mutex_unlock(&watch->watcher->lock);
}

static void watch_free(struct watch *watch)
{
    watcher_unref(watch->watcher);
    free(watch);
}

void watch_end(struct watch *watch)
{
    if (watch == nullptr)
        return;
    struct watcher *w = watch->watcher;
    mutex_lock(&w->lock);
    bool last = watch->fired;
    list_remove(&watch->fired_link);
    watch->heard_ms = w->heard_ms;
    watch->ended = true;
    mutex_unlock(&w->lock);
    if (last)
        watch_free(watch);
}

/* --- The replica's side. Its lock is held. --- */

static void fire(struct replica_entry *e, struct watch *watch)
{
    struct watcher *w = watch->watcher;
    list_remove(&watch->link);
    mutex_lock(&w->lock);
    bool last = watch->ended;
    if (watch->follower >= 0 && e->base.partition != nullptr)
        partition_follower_stayed(e->base.partition, watch->follower, watch->offset,
                                  last ? watch->heard_ms : w->heard_ms);
    watch->fired = true;
    if (!last) {
        list_push_back(&w->fired, &watch->fired_link);
        watcher_wake(w);
    }
    mutex_unlock(&w->lock);
    if (last)
        watch_free(watch);
}

static void fire_list(struct replica_entry *e, struct list *watches)
{
    LIST_FOR_EACH (watch, watches, struct watch, link)
        fire(e, watch);
}

void watches_fire(struct replica_entry *e)
{
    fire_list(e, &e->follower_watches);
    fire_list(e, &e->consumer_watches);
}

void watches_fire_follower(struct replica_entry *e, int32_t follower)
{
    LIST_FOR_EACH (watch, &e->follower_watches, struct watch, link)
        if (watch->follower == follower)
            fire(e, watch);
}

void watches_check(struct replica_entry *e)
{
    struct partition_marks was = e->watched, is = partition_marks(e->base.partition);
    e->watched = is;
    if (is.leader_epoch != was.leader_epoch || is.partition_epoch != was.partition_epoch ||
        is.high_watermark != was.high_watermark || is.log_start_offset != was.log_start_offset)
        watches_fire(e);
    else if (is.log_end_offset != was.log_end_offset)
        fire_list(e, &e->follower_watches);
}

/* A replica that never changes would keep all watches that have ended. So each new watch checks the
 * two oldest ones. */
static void prune(struct replica_entry *e, struct list *watches)
{
    for (int i = 0; i < 2 && !list_is_empty(watches); i++) {
        struct watch *watch = CONTAINER_OF(list_pop_front(watches), struct watch, link);
        if (watch->ended)
            fire(e, watch);
        else
            list_push_back(watches, &watch->link);
    }
}

struct watch *replica_watch(struct replica *r, struct watcher *w,
                            const struct partition_reader *reader)
{
    struct replica_entry *e = ENTRY(r);
    struct list *watches = reader->fetch.replica >= 0 ? &e->follower_watches : &e->consumer_watches;
    struct watch *watch = nullptr;
    mutex_lock(&r->lock);
    if (r->partition != nullptr && e->state != REPLICA_FAILING &&
        partition_is_idle_for(r->partition, reader)) {
        watches_check(e);
        prune(e, watches);
        watch = mem_zalloc(sizeof(*watch));
        watch->watcher = watcher_ref(w);
        watch->follower = reader->fetch.replica;
        watch->offset = MAX(reader->fetch.fetch_offset, reader->fetch.sent_offset);
        list_push_back(watches, &watch->link);
    }
    mutex_unlock(&r->lock);
    return watch;
}
