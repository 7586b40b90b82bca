/*
 * What a log's folder must have besides batches, as an entry of the journal says it: its mark, new
 * segments, its leader epochs and its small files. Such an entry takes the place of their syncs.
 * After a crash, recovery/restoring.h makes it true. Pure. Numbers are big-endian.
 *
 *   layout   flags 1, end offset 8, last segment 8, its size 8, size of the text 2,
 *            text of partition.metadata, count 1, base offsets of new segments 8 each, epochs
 *   epoch    leader epoch 4, start offset 8
 */
#pragma once

#include "proto/base/buffer.h"
#include "replication/log/epochs.h"

constexpr int LAYOUT_TEXT_BYTES_MAX = 4096;

enum layout_flag {
    LAYOUT_FIRST = 1,  /* nothing in the folder was synced, not even partition.metadata */
    LAYOUT_EPOCHS = 2, /* the epochs' file was not synced */
    LAYOUT_GAPS = 4,   /* it has LOG_GAPS_FILE */
    LAYOUT_MIXED_EPOCHS = 8,
    LAYOUT_FLAGS = 15
};

/* A zeroed one is empty. */
struct layout {
    unsigned flags;
    int64_t end_offset, segment, end_position; /* where the flushed batches end */
    char *metadata;                            /* it tells this log from others of its name */
    VEC(int64_t) segments;                     /* those whose first batch is in the journal */
    VEC(struct epoch_entry) epochs;            /* those that begin below end_offset */
};

void layout_encode(const struct layout *l, struct buffer *out);
/* Adds an encoded layout of the same mark, which may be an earlier or a later one. 0 or
 * -EBADMSG. */
[[nodiscard]] int layout_merge(struct layout *l, struct slice bytes);
/* Leaves it empty. */
void layout_deinit(struct layout *l);
