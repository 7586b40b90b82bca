/*
 * What the leader of a share-partition sends to the state partition, and what it makes of the
 * answers.
 *
 * One question is under way at a time. It holds all updates that are not known to be stored. So
 * after a lost answer the next question repeats them, and nothing is ever undone.
 */
#pragma once

#include "proto/base/arena.h"
#include "replication/queues/state_record.h"

struct state_claim {
    int64_t state_epoch;
    int64_t ticket; /* -1: not loaded yet */
    struct state_partition_stamp stamp;
    int64_t end_offset;    /* no update has told of this offset or a later one */
    struct buffer pending; /* encoded updates after `stored` */
    int64_t number;        /* of the last update */
    int64_t stored;
    int64_t asked; /* the last update of the question under way */
    size_t asked_size;
    /* Records that are stored as archiving. Whoever writes their letters removes them. */
    struct ranges letters;
};

void state_claim_init(struct state_claim *c, int64_t state_epoch);
void state_claim_deinit(struct state_claim *c);

/* Takes an update, after the load. Numbers grow. */
void state_claim_update(struct state_claim *c, int64_t number, const struct share_update *update);
/* Whether there is something to ask. */
bool state_claim_waits(const struct state_claim *c);
/* Encodes the next question. `stamp` belongs to the offset before c->end_offset. */
void state_claim_ask(struct state_claim *c, struct state_partition_stamp stamp,
                     struct buffer *value);
/* The state partition has committed the updates of that question. */
void state_claim_stored(struct state_claim *c);
/* The question got no answer. */
void state_claim_failed(struct state_claim *c);

/* Where the stamp's leader epoch ends in this leader's log, as for OffsetForLeaderEpoch. */
struct state_epoch_end {
    int32_t leader_epoch;
    int64_t end_offset; /* -1: the log knows no epoch */
};

/* Takes the answer to the claim. A state can be ahead of the log: after an unclean election, a
 * power cut with write.caching, or a restore. New records would then pass for finished. So what
 * lies beyond `end` is forgotten, here and with the next update.
 * Returns the state in the arena, or NULL if nothing is stored. */
struct share_update *state_claim_loaded(struct state_claim *c, const struct state_value *snapshot,
                                        struct state_epoch_end end, struct arena *arena);
