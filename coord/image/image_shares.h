/*
 * The share-partitions of the cluster: one row for each share group and partition. A row gets a
 * new epoch when the group begins to use the partition, and when its offsets are reset. It is
 * deleted with its topic or group. The state of the records is in the row's state partition.
 */
#pragma once

#include "coord/image/image.h"

constexpr int SHARE_START_UNSET = -1; /* the leader decides by share.auto.offset.reset */

struct image_share {
    struct slice group;
    struct uuid topic_id;
    int32_t partition;
    int32_t state_partition; /* the partition of the internal topic that stores the state */
    /* The state epoch. It grows over the whole cluster and is never given out twice. State of
     * another epoch is void. */
    int64_t epoch;
    /* Where the queue begins if it has no stored state, or SHARE_START_UNSET. It
     * follows the queue's start, some seconds behind. */
    int64_t start_offset;
};

/* All rows, sorted by group, topic id and partition. */
const struct image_share *image_shares(const struct image *img, int *count);
/* The rows of one group. */
const struct image_share *image_shares_of(const struct image *img, struct slice group, int *count);
const struct image_share *image_find_share(const struct image *img, struct slice group,
                                           struct uuid topic_id, int32_t partition);
