/*
 * The fields of the queues and their table.
 *
 *   AWAITING ----------> LOADING ------> SERVING ------> LEAVING ------> GONE
 *     no former leader    the claim       another node     the members have answered,
 *     has it any more     is committed    leads            or time is up
 *
 * Each phase also ends with GONE when the row changes, or when the claim is fenced.
 *
 * Lock order: queues.sync_lock or that of the sessions, queues.lock, a queue's, a replica's.
 */
#pragma once

#include "broker/core/config/share_settings.h"
#include "broker/features/queues/kept_read.h"
#include "broker/features/queues/queue.h"
#include "proto/base/budget.h"
#include "replication/queues/share_look.h"

struct succession;

struct queues {
    struct services parts;       /* constant */
    struct net_thread *thread;   /* constant; runs the timers */
    struct sessions *sessions;   /* constant */
    struct queue_states *states; /* constant */
    _Atomic bool draining;
    _Atomic int note_need; /* how soon note_timer has to fire */

    struct mutex sync_lock;
    struct image *image; /* guarded by sync_lock; the newest that was applied */
    bool stopped;        /* guarded by sync_lock */

    struct mutex lock;
    struct map queues;           /* changed under both locks, read under either */
    struct share_counts retired; /* guarded by lock; of the queues that are gone */
    struct map turns;            /* guarded by lock; group -> struct turn (redrive.c) */
    _Atomic int64_t image_index; /* the queues follow this image */

    /* `thread` only */
    struct event *sync_timer, *note_timer;
    int64_t noted_ms;
    struct succession *succession;
};

enum queue_phase { QUEUE_AWAITING, QUEUE_LOADING, QUEUE_SERVING, QUEUE_LEAVING, QUEUE_GONE };

/* The settings of a queue. */
struct queue_settings {
    struct share_rules rules;
    int32_t handover_ms;
    enum share_reset reset;
    int64_t reset_duration_ms;
    bool read_committed;
    struct slice delay_header;
};

struct queue {
    /* constant */
    struct queues *queues;
    struct image_share row;
    struct slice payer;  /* "share group G"; row.group is its end */
    int64_t image_index; /* this node leads from this image on, at the latest */

    _Atomic int refs;
    _Atomic(enum queue_phase) phase; /* changed under the lock */
    _Atomic bool posted;             /* `message` is on its way to shares.thread */
    _Atomic bool data_came;          /* `data` was woken */
    _Atomic bool start_stored;
    _Atomic int32_t lock_ms;
    struct inbox_message message;
    struct event *timer; /* shares.thread only */

    struct mutex lock;
    /* guarded by lock */
    int32_t leader_epoch;
    struct queue_settings settings; /* its header is owned */
    struct claim *claim;
    int64_t noted_start; /* of the row in the newest image */
    bool is_first;       /* no other leader has had this row */
    bool started;        /* `sp` is set */
    struct share_partition sp;
    struct charge charge;
    struct list waits; /* struct queue_wait, in the order of their numbers */
    struct wait_list wait_list;
    int64_t asked_ms;          /* the first fetch while there was no start; 0: none */
    int64_t asked_end;         /* the log's end then; -1: not known */
    int64_t leave_ms;          /* LEAVING ends at this time */
    int64_t timer_ms;          /* when the timer fires; INT64_MAX: it does not */
    int64_t retry_ms;          /* the log is left alone until then; 0: it is not */
    enum error_code log_error; /* the last one in the background */
    bool working;              /* queue_work() runs */

    /* guarded by lock: a planned change of leader */
    int64_t yield_ms;  /* since then no records go out; 0: none is planned */
    int64_t waited_ms; /* the wait for the members ended then; 0: it has not */

    /* guarded by lock: the losses that were logged */
    struct share_counts told;
    int64_t tell_after_ms;

    /* guarded by lock: the log, as it was last seen */
    int64_t high_watermark;
    int64_t readable_end;
    int64_t hollow_offset, hollow_end; /* a read found no batch between these offsets */
    int64_t record_bytes;              /* the average of the last delivery */
    struct kept_read kept;
    int64_t oldest_offset, oldest_ms;
    struct waiter data; /* for the high watermark */
    bool watching;      /* `data` was parked and not removed */
};

/* --- queue.c --- */

struct queue *queue_new(struct queues *s, const struct image_share *row, int32_t leader_epoch,
                        int64_t image_index);
struct queue *queue_ref(struct queue *q);
struct share_time queue_time(const struct queue *q);

void queue_configure(struct queue *q, const struct queue_settings *settings) HOLDS(q->lock);
/* AWAITING ends. */
void queue_claim(struct queue *q) HOLDS(q->lock);
/* The start is decided. */
void queue_start(struct queue *q, int64_t offset) HOLDS(q->lock);
void queue_give_way(struct queue *q) HOLDS(q->lock);
void queue_end(struct queue *q) HOLDS(q->lock);
void queue_await_stored(struct queue *q, struct queue_wait *w) HOLDS(q->lock);

/* Every change ends with this call. It sends the update, wakes a fetch, and arranges for the
 * queue's next step. */
void queue_settle(struct queue *q) HOLDS(q->lock);
/* The log is left alone for a moment. */
void queue_log_failed(struct queue *q, enum error_code err) HOLDS(q->lock);

/* --- queue_log.c --- */

/* Returns a reference, or NULL if the replica cannot be used now. */
struct replica *queue_replica(const struct queue *q);
struct replica_read queue_read_at(const struct queue *q, int64_t offset) HOLDS(q->lock);
void queue_saw_log(struct queue *q, const struct partition_read *read) HOLDS(q->lock);
/* Learns where the log starts and ends. */
enum error_code queue_see_log(struct queue *q) HOLDS(q->lock);
/* Whether the log has had a batch at or after this offset, when it was last seen. */
bool queue_log_has(const struct queue *q, int64_t offset) HOLDS(q->lock);
/* A read at this offset had no batch, although it was allowed one of any size. */
void queue_saw_nothing(struct queue *q, int64_t offset, const struct partition_read *read)
    HOLDS(q->lock);
int64_t queue_oldest_ms(struct queue *q) HOLDS(q->lock);

/* --- queue_work.c --- */

bool queue_has_work(const struct queue *q) HOLDS(q->lock);
/* Finds the start, or reads records. It takes a reference to the queue, and waits for the disk. */
void queue_work(void *queue);

/* --- yield.c --- */

/* The hooks put_off and STOP_DRAIN. */
void queues_put_off(void *state, const struct image *img, struct map *handovers);
void queues_drain(void *state);
/* Whether the queue is about to get another leader, and hands out nothing. */
bool queue_yields(const struct queue *q) HOLDS(q->lock);

/* --- losses.c --- */

/* When losses_tell() has something to log. INT64_MAX: it has nothing. */
int64_t losses_due_ms(const struct queue *q) HOLDS(q->lock);
void losses_tell(struct queue *q) HOLDS(q->lock);

/* --- starts.c --- */

/* Arranges for a note, if the queue's start differs from that of its row. */
void starts_follow(struct queue *q) HOLDS(q->lock);
/* The callback of note_timer. */
void starts_note(evutil_socket_t fd, short what, void *queues);

/* --- queues.c --- */

/* A queue has ended by itself. Any thread. */
void queues_sync_soon(struct queues *s);

struct queue_list {
    VEC(struct queue *) queues;
};
/* Takes a reference to each queue in one of these phases (1 << phase). */
struct queue_list queues_list(struct queues *s, unsigned phases);
void queue_list_deinit(struct queue_list *list);
