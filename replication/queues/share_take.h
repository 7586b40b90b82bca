/*
 * Hands records to a member. The caller reads the log from the lowest offset that can go out, and
 * shows the batches one by one. The answer then has the bytes from the first to the last batch with
 * a chosen record.
 *
 *   share_take_begin() -> share_take_batch() until it returns false -> share_take_end()
 *
 * Nothing else may change the share-partition in between. Without share_take_end(), nothing is
 * acquired.
 */
#pragma once

#include "replication/queues/share_partition.h"

struct share_batch {
    int64_t first_offset, end_offset;
    int32_t size;
    bool skipped; /* no member gets its records: a marker, an aborted batch, an empty one */
    bool compressed;
};

struct share_wish {
    uint64_t holder;
    int32_t records_max;
    bool exact;         /* record_limit; otherwise the last batch is taken to its end */
    int32_t batch_size; /* a range of the answer ends at the first batch after so many records */
};

struct share_take {
    VEC(struct share_range) acquired; /* with their new counts of deliveries */
    int32_t records;
    int32_t skipped_bytes; /* of the batches that were shown, before the first one with a record */
    int32_t bytes;         /* from there on */
    struct share_batch first, last; /* of those bytes */

    /* private */
    struct share_wish wish;
    int64_t offset; /* all below it is decided */
    int64_t horizon;
    int32_t idle_bytes; /* after the last batch with a record */
    bool suspects;      /* these records have failed so often that they go out alone */
    bool full;
};

/* Finds the lowest offset that can go out now. It may be the log's end or above. Returns false if
 * there is none, or if members hold as many records as they may. */
bool share_next(const struct share_partition *sp, int64_t *offset);

/* `t` is zeroed, or was used before. `offset` is that of share_next(). */
void share_take_begin(const struct share_partition *sp, struct share_take *t,
                      const struct share_wish *wish, int64_t offset);
/* Offsets that lie before the batch and in no other one are finished here, and so are those of a
 * skipped batch. Returns true if the next batch is wanted. */
bool share_take_batch(struct share_partition *sp, struct share_take *t,
                      const struct share_batch *batch);
void share_take_end(struct share_partition *sp, struct share_take *t, struct share_time time);
void share_take_deinit(struct share_take *t);
