/*
 * A state partition: the stored states of many share-partitions, folded from one replicated log.
 *
 * Its leader appends claims and updates as they come, and then shows the batch to
 * state_partition_see(). Only that function decides what counts. So a new leader that reads the log
 * gets the same states.
 *
 * The log stays short. A state whose last snapshot is far behind gets a new one, and everything
 * before the oldest snapshot is deleted.
 */
#pragma once

#include "proto/base/list.h"
#include "proto/base/map.h"
#include "proto/errors.h"
#include "proto/records.h"
#include "replication/queues/state_record.h"

struct state_partition {
    struct map states;    /* struct stored_state by the record's key */
    struct list by_age;   /* of their snapshots, the oldest first */
    size_t ranges_count;  /* of all states */
    int64_t end_offset;   /* of the batches seen */
    int32_t leader_epoch; /* of the last of them */
    int64_t seen_bytes;
    int64_t cut_bytes;  /* seen_bytes at the last cut's offset */
    int64_t tail_bytes; /* a log of this size needs no snapshots */
};

/* The state partition must not move in memory afterwards. */
void state_partition_init(struct state_partition *h, int64_t tail_bytes);
void state_partition_deinit(struct state_partition *h);

/* Takes the log's next batch. `own`: this state partition has built its snapshots, so they are not
 * read. Returns -EBADMSG if a record is not understood. The others count. */
[[nodiscard]] int state_partition_see(struct state_partition *h, struct slice batch,
                                      const struct batch_header *header, bool own);

/* Begins the next batch with the snapshots that are due. */
void state_partition_snapshots(const struct state_partition *h, int64_t now_ms,
                               struct batch_builder *batch);
/* Returns the offset below which the log may be deleted once all that was seen is committed. -1:
 * too little has become outdated since the last time. */
int64_t state_partition_cut(struct state_partition *h);

/* The answer to a claim or an update at `offset`, which was seen. It may be sent once that offset
 * is committed. A claim gets a snapshot in `state`.
 *   ERR_FENCED_STATE_EPOCH  there is a newer claim, or the log has lost earlier updates */
enum error_code state_answer(const struct state_partition *h, struct slice key,
                             const struct state_value *asked, int64_t offset, struct buffer *state);

/* Forgets the states that keeps() does not want. The next cuts delete their records. */
void state_partition_sweep(struct state_partition *h,
                           bool (*keeps)(void *arg, const struct state_key *, int64_t epoch),
                           void *arg);
