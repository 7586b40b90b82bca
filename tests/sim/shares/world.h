/*
 * Everything of one seed.
 *   run.c      the plan, and what happens when
 *   log.c      the partition: batches, transactions, compaction
 *   leader.c   the real state, its state partition and its dead letters
 *   line.c     fetches that wait for records
 *   member.c   fetches and acknowledgements, and what they may get
 */
#pragma once

#include "replication/queues/share_look.h"
#include "replication/queues/share_take.h"
#include "replication/queues/wait_list.h"
#include "tests/sim/cli.h"

constexpr int OFFSETS_MAX = 700;
constexpr int MEMBERS = 5;
constexpr int64_t WALL_BASE_MS = 1800000000000;

#define COUNTERS(X)                                                                                \
    X(simulated_ms)                                                                                \
    X(acked)                                                                                       \
    X(lock_passed_on)                                                                              \
    X(lock_outlived_crash)                                                                         \
    X(called_off)                                                                                  \
    X(crashes)                                                                                     \
    X(loaded_in_batch)                                                                             \
    X(window_full)                                                                                 \
    X(ack_after_lock)                                                                              \
    X(ack_unanswered)                                                                              \
    X(closed_holding)                                                                              \
    X(hole_finished)                                                                               \
    X(deleted_in_batch)                                                                            \
    X(deleted_held)                                                                                \
    X(start_lost)                                                                                  \
    X(last_delivery)                                                                               \
    X(letter_resumed)                                                                              \
    X(redriven)                                                                                    \
    X(crowded)                                                                                     \
    X(slept)                                                                                       \
    X(look_void)                                                                                   \
    X(woken)                                                                                       \
    X(woken_by_timer)                                                                              \
    X(left_called)                                                                                 \
    X(waited_at_crash)

enum counter {
#define X(name) COUNT_##name,
    COUNTERS(X)
#undef X
};

/* One offset of the log, and what has happened to it. */
struct fate {
    bool exists; /* a record for members: no marker, not aborted, not compacted */
    uint64_t key;
    int64_t timestamp_ms, due_ms;

    /* since the last crash */
    int holder; /* 1 to MEMBERS; 0: none */
    int64_t lock_end_ms;
    int deliveries;        /* -1: not delivered yet */
    int64_t not_before_ms; /* backoff */

    /* what members were told */
    bool told_finished;
    int told_deliveries;
    int64_t told_not_before_ms;

    bool may_finish;   /* there is a reason */
    bool needs_letter; /* that reason is one for a dead letter */
    bool was_accepted, has_letter;
    int redrives;
};

struct model_batch {
    int64_t first_offset, end_offset;
    bool skipped, removed;
};

struct sent_update {
    int64_t number, start_offset;
    bool redrive;
    VEC(struct share_range) ranges;
};

/* An acknowledgement that was applied and is not answered yet. */
struct answer {
    int64_t number, offset, not_before_ms;
    int8_t type;
    int deliveries, redrives;
};

/* A member's fetch that has found nothing. */
struct waiting {
    struct share_seat seat;
    int64_t number; /* in the order of their arrival */
};

struct world {
    struct rng rng;
    int64_t now_ms;
    int64_t *counters;
    char *failure;
    struct share_rules rules;

    struct fate fates[OFFSETS_MAX];
    VEC(struct model_batch) batches;
    int64_t log_start, log_end;

    bool started; /* `sp` is set */
    struct share_partition sp;
    struct share_take take;
    struct share_look look;
    bool looking;
    bool yields;   /* a change of leader is planned */
    bool redriven; /* since the last update */
    int64_t tick_ms;
    VEC(struct sent_update) sent;
    VEC(struct answer) answers;
    VEC(struct share_range) held[MEMBERS + 1]; /* as the members see it */
    struct wait_list line;
    struct waiting waiting[MEMBERS + 1];
    int64_t arrivals;

    struct ranges state_partition;
    int64_t state_partition_start; /* -1: nothing is stored */
    int64_t first_start;           /* of the first delivery; -1: there was none */
};

#define COUNT(w, name)            ((w)->counters[COUNT_##name]++)
#define EXPECT(w, condition, ...) ((condition) ? (void)0 : fail(w, __VA_ARGS__))

void say(struct world *w, const char *fmt, ...) PRINTF(2, 3);
void fail(struct world *w, const char *fmt, ...) PRINTF(2, 3);

static inline int64_t draw(struct world *w, int64_t bound)
{
    return (int64_t)rng_below(&w->rng, (uint64_t)bound);
}

static inline struct share_time world_time(const struct world *w)
{
    return (struct share_time){w->now_ms, WALL_BASE_MS + w->now_ms};
}

void log_produce(struct world *w);
void log_compact(struct world *w);
void log_delete(struct world *w);

/* Loads or decides the start, if the leader has none. */
void leader_start(struct world *w);
/* Ends every change of the state: sends the update, and checks the figures. */
void leader_settle(struct world *w);
void leader_crash(struct world *w);
/* The next step of a planned change of leader: it begins, ends, or is called off. */
void leader_yield(struct world *w);
void leader_look(struct world *w);
void leader_redrive(struct world *w);
void leader_write_letter(struct world *w);
struct span leader_span(const struct world *w, int64_t offset);
/* Stores the oldest update. */
void state_store(struct world *w);

/* The member fetches, unless its fetch waits and is not called. It waits if it gets nothing. */
void line_fetch(struct world *w, int member);
/* A waiting fetch ends: its time is up, or another partition has records. */
void line_leave(struct world *w, int member);
/* Calls the next fetch, if records can go out. */
void line_serve(struct world *w);
/* The leader is gone. */
void line_end(struct world *w);

/* Returns true if it got records. */
bool member_fetch(struct world *w, int member);
/* With `calm`, it accepts all. */
void member_answer(struct world *w, int member, bool calm);
void member_close(struct world *w, int member);
/* Ends the locks whose time has come, in the state and in the fates. */
void members_tick(struct world *w);
/* Answers the acknowledgements that the state allows. */
void members_tell(struct world *w);
