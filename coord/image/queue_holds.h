/* The share groups that keep retention and compaction away from their unfinished records. */
#pragma once

#include "coord/image/image_shares.h"
#include "proto/base/map.h"

enum queue_hold {
    QUEUE_HOLDS_NOTHING,
    QUEUE_HOLDS_DELAYED, /* against retention.ms: the group has delays, and no other wish */
    QUEUE_HOLDS_ALL,     /* share.keep.unfinished=true */
};

enum queue_hold queue_hold_of(const struct image *img, struct slice group);
/* Fills an empty map, which is valid as long as the image. */
void queue_holds_read(const struct image *img, struct map *holds);
/* Of the rows with QUEUE_HOLDS_ALL in this partition, the one with the lowest start. NULL: there is
 * none. */
const struct image_share *queue_holds_find(const struct map *holds, struct uuid topic_id,
                                           int32_t partition);
/* The same for QUEUE_HOLDS_DELAYED. */
const struct image_share *queue_holds_find_delayed(const struct map *holds, struct uuid topic_id,
                                                   int32_t partition);
