/*
 * Reads a replica's batches in order from the disk, and checks them as the scrubber does.
 *
 * Lock: it takes the replica's lock for moments, and does not hold it while it reads.
 */
#pragma once

#include "replication/replicas/replicas_internal.h"

struct walk {
    int64_t offset; /* everything below it was visited; with ERR_CORRUPT_MESSAGE, the batch */
    int64_t markers_below; /* a transaction counts as aborted only by a marker below this offset */
    int64_t read_bytes;

    struct segment *segment; /* with a reference; `reading` stands in it at `offset` */
    int64_t truncations;
    struct scrub_reading reading;
    struct buffer batches;
    VEC(struct aborted_txn) aborted;
};

/* Returns 0 to go on, 1 to stop after this batch, or -EBADMSG. */
typedef int walk_visit(void *arg, struct slice batch, const struct batch_header *h, bool aborted);

/* Visits about one chunk of the batches that have offsets in [w->offset, to). Damage is passed to
 * the scrubber, which has it repaired.
 *   ERR_CORRUPT_MESSAGE             a batch is damaged
 *   ERR_OFFSET_OUT_OF_RANGE         w->offset is below the log start
 *   ERR_FETCH_SESSION_ID_NOT_FOUND  the log was truncated or replaced meanwhile
 *   ERR_REPLICA_NOT_AVAILABLE       there is no file descriptor now
 *   ERR_KAFKA_STORAGE_ERROR         the replica is offline */
enum error_code walk_step(struct walk *w, struct replica *r, int64_t to, walk_visit *visit,
                          void *arg);
void walk_deinit(struct walk *w);
