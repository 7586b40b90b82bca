/* run.c has the leaders and the faults, state_partition.c the state partition and its log, check.c
 * the promises. */
#pragma once

#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "replication/queues/state_claim.h"
#include "replication/queues/state_partition.h"
#include "tests/sim/cli.h"

constexpr int QUEUES = 3;
constexpr int OFFSETS = 64; /* a partition grows up to this size */
constexpr int TAIL_BYTES = 1500;

enum counter {
    SIMULATED_MS,
    LOADS,
    STORED,
    FENCED,
    REPEATS,
    FAILOVERS,
    CUTS,
    RESETS,
    REDRIVES,
    UNCLEAN_HOMES,
    UNCLEAN_LOGS,
    STATES_CUT,
    COUNTERS
};

/* A share-partition's state, offset by offset. */
struct picture {
    int64_t start_offset; /* -1: nothing is stored */
    struct cell {
        int64_t due_ms;
        int32_t deliveries;
        int16_t state, cause;
    } cells[OFFSETS]; /* zero below the start */
};

struct queue {
    struct buffer key;
    int64_t state_epoch;
    int32_t leader_epoch;
    int32_t epochs[OFFSETS]; /* of the partition's records */
    int64_t end_offset;
    bool told[OFFSETS]; /* an update has told of the record that is at this offset now */
    bool truncated;
    struct leader *leader;
};

/* One claim. It is kept until the end, for the checks. */
struct leader {
    int id;
    struct queue *queue;
    struct state_claim claim;
    bool ended;
    int call; /* the number of the question under way; 0: none */
    int64_t gives_up_ms;
    struct picture found;         /* at the state partition */
    VEC(struct picture) pictures; /* after the load, and after each update */
};

struct message {
    int64_t due_ms;
    struct leader *leader;
    int call;
    bool is_answer;
    enum error_code err;
    int64_t
        end_offset; /* an answer waits until the state partition's log is committed up to here */
    int64_t cut_offset;
    struct buffer bytes;
};

struct world {
    struct rng rng;
    int64_t now_ms;
    int64_t *counters;
    char *failure;
    bool healing, unclean_home, unclean_logs;
    int loss, unrest; /* one in so many messages is lost, and steps has a fault */

    struct queue queues[QUEUES];
    VEC(struct leader *) leaders;
    VEC(struct message) messages;
    int calls;

    struct state_partition state_partition;
    int32_t state_epoch;
    VEC(struct buffer) log; /* batches */
    int64_t end_offset, committed, cut_offset;
    int64_t cut_needs; /* the end of the log when that cut was decided */
    VEC(struct message) parked;
};

int draw(struct world *w, int64_t bound);
void note(struct world *w, const char *fmt, ...) PRINTF(2, 3);
void fail(struct world *w, const char *fmt, ...) PRINTF(2, 3);
void post(struct world *w, struct message *m); /* takes its bytes */

void state_asked(struct world *w, const struct message *question);
void state_commits(struct world *w);
void state_fails_over(struct world *w, bool unclean);
void state_forgets(struct world *w);
int64_t state_partition_log_bytes(const struct world *w);

void picture_apply(struct picture *p, const struct share_update *update);
void check_loaded(struct world *w, struct leader *l, const struct state_value *snapshot,
                  const struct share_update *state);
void check_history(struct world *w);
