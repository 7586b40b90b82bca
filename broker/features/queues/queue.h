/*
 * What requests do with a queue: acknowledge, take records, and wait for either.
 *
 * Any NET thread. No function waits for a disk or another node. Callbacks come on any thread and
 * under a lock, so they must only pass the work on.
 */
#pragma once

#include "broker/features/queues/queues.h"
#include "coord/image/image_shares.h"
#include "replication/queues/share_take.h"
#include "replication/queues/wait_list.h"
#include "replication/replicas/reads/cold_reads.h"

struct queue;
struct sessions;

/* Returns the queue of this row with a reference, or NULL if this node does not have it now. */
struct queue *queues_find(struct queues *s, const struct image_share *row);
void queue_unref(struct queue *q); /* NULL is fine */

/* share.record.lock.duration.ms, without a look-up. */
int32_t queue_lock_ms(const struct queue *q);

struct sessions *queues_sessions(struct queues *s);

/* --- Acknowledging --- */

/* Waits until all changes so far are stored. done() is called once, maybe at once.
 *   ERR_NOT_LEADER_OR_FOLLOWER, ERR_REQUEST_TIMED_OUT   they may or may not count */
struct queue_wait {
    void (*done)(struct queue_wait *w, enum error_code err);
    /* private */
    struct list link;
    int64_t number;
    int64_t deadline_ms;
};

/* Calls share_acknowledge(). After ERR_NONE, w->done() tells whether the member may be told so.
 *   ERR_UNKNOWN_TOPIC_OR_PARTITION  the queue has not begun to serve
 *   ERR_NOT_LEADER_OR_FOLLOWER      it has ended */
enum error_code queue_acknowledge(struct queue *q, const struct share_acks *acks,
                                  struct queue_wait *w, const char **reason);
/* Calls share_release_all(), unless the locks have passed to the next leader. */
void queue_release(struct queue *q, uint64_t holder, bool clean);

/* --- Fetching --- */

/* A fetch, which may wait for several queues. */
struct queue_caller {
    void (*wake)(struct queue_caller *c);
    _Atomic int state; /* private; 0 at first */
    /* Set by its session, before queue_caller_wake(). */
    _Atomic bool hurried; /* the member has sent its next request */
    _Atomic bool ended;   /* it must take nothing more */
};

/* Call this before looking at the queues, and the next one after it. wake() is then called once,
 * as soon as there has been a queue_caller_wake() since the first call. */
void queue_caller_begin(struct queue_caller *c);
void queue_caller_park(struct queue_caller *c);
void queue_caller_wake(struct queue_caller *c);

/* A fetch's place in the wait list of one queue. */
struct queue_seat {
    struct queue_caller *caller;
    struct share_seat place; /* private */
};

/* Call it for each seat before its fetch ends. */
void queue_leave(struct queue *q, struct queue_seat *seat);

/* A member fetches, so the queue's start is decided now if it has none. Returns true if the answer
 * should wait until that is stored. Otherwise records that come after the answer could be skipped.
 * The caller is woken then. It must also look again by itself, because this wait is limited. */
bool queue_is_starting(struct queue *q, struct queue_seat *seat);

/* About how many bytes could be taken now. */
int64_t queue_bytes_ready(struct queue *q);

struct queue_ask {
    struct share_wish wish;
    int32_t bytes_max;
    bool at_least_one;        /* the first batch is sent even if it is larger */
    int32_t trim_bytes_max;   /* that may be read to send only the acquired records */
    int64_t reading_since_ms; /* as in struct replica_read */
    /* Gets what has to be loaded first (cold_reads.h). NULL: the read waits for the disk. */
    struct cold_reads **cold;
};

struct queue_got {
    struct share_take take;  /* the caller's, who may use it again; no records: nothing is set */
    struct file_range range; /* the caller releases it; empty if the records are in `trimmed` */
    struct buffer trimmed;   /* the caller's, like `take` */
    /* Nothing will wake the caller, because this node may not serve at the moment. It looks again
     * soon, and in the end tells the member to look for the leader. */
    bool unsure;
};

/* Acquires records. If there are none, the seat joins the wait list. Errors are those of the
 * log. */
enum error_code queue_take(struct queue *q, struct queue_seat *seat, const struct queue_ask *ask,
                           struct queue_got *got);
