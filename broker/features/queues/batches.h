/* Goes through the batches that a read of the log has returned, and tells which of them have no
 * records for a member of a share group. It reads their headers from the file. */
#pragma once

#include "proto/records.h"
#include "replication/queues/share_take.h"
#include "replication/replicas/reads/reads.h"

constexpr int BATCHES_WINDOW_BYTES = 8192;

struct batches_aborted_txn {
    int64_t producer_id, first_offset;
};

struct batches {
    struct batch_header header; /* of the current batch */
    /* private */
    VEC(struct batches_aborted_txn) aborted; /* sorted; those before `aborted_next` have begun */
    size_t aborted_next;
    VEC(int64_t) aborting; /* producers whose aborted transaction has not ended yet */
    const struct partition_read *read;
    int64_t position, next_position;
    int64_t window_position, window_size;
    uint8_t window[BATCHES_WINDOW_BYTES];
};

/* Call it before the read. With `committed`, it makes `in` collect the aborted transactions. */
void batches_init(struct batches *b, struct replica_read *in, bool committed);
void batches_deinit(struct batches *b);
static inline bool batches_have_aborted(const struct batches *b)
{
    return b->aborted.count > 0;
}
/* `read` must stay valid. */
void batches_begin(struct batches *b, const struct partition_read *read);
/* Returns 1 and the next batch, 0 at the end, or -errno. */
[[nodiscard]] int batches_next(struct batches *b, struct share_batch *batch);
/* Reads the current batch whole, and checks its checksum. 0 or -errno. */
[[nodiscard]] int batches_load(const struct batches *b, struct buffer *bytes);

/* Reads the range of a take, and calls share_trim(). */
[[nodiscard]] bool batches_trim(const struct file_range *range, const struct share_take *take,
                                struct buffer *out);
