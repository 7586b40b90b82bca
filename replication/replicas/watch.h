/*
 * Watches let a fetch session leave idle partitions alone. A session that has read all of a replica
 * sets a watch on it, and does not read it again until the watch fires.
 *
 *   replica_watch() --> set --the replica changes--> fired --watcher_take()--> watch_end()
 *
 * A watch fires once. It keeps no reference to its replica, and fires when that is removed.
 *
 * Each request of a follower's session counts as a fetch of all its watched partitions. The watcher
 * keeps the time of the last request, and a partition learns it when the watch fires. Otherwise the
 * first record after a long silence would take the follower out of the ISR.
 *
 * Any thread. Only replica_watch() takes a replica's lock. The other functions take the watcher's
 * lock, which comes after all other locks and is never held during a disk access.
 */
#pragma once

#include "replication/replicas/replicas.h"

struct watcher; /* collects the watches of one session; reference-counted */
struct watch;

struct watcher *watcher_new(void);
struct watcher *watcher_ref(struct watcher *w);
void watcher_unref(struct watcher *w); /* NULL is fine */
/* The session has ended. Wakes the requests that wait, and returns the caller's reference. */
void watcher_close(struct watcher *w);

/* Notes that the session's client has sent a request. */
void watcher_heard(struct watcher *w, int64_t now_ms);
/* Returns the owner of a watch that has fired, once. NULL: there are no more. */
void *watcher_take(struct watcher *w);
/* Lets a request wait until a watch of waiter->watcher fires. Returns false if one has fired
 * already. Otherwise the caller has to call waiter_remove() in the end. */
bool watcher_park(struct waiter *waiter);

/* Sets a watch, which the caller returns with watch_end(). Returns NULL if the replica has news for
 * this reader, or has to hear from it again (partition_is_idle_for()). */
struct watch *replica_watch(struct replica *r, struct watcher *w,
                            const struct partition_reader *reader);
/* Sets what watcher_take() returns. It passes over watches without an owner. */
void watch_set_owner(struct watch *watch, void *owner);
void watch_end(struct watch *watch); /* NULL is fine */
