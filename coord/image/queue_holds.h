/* The share groups that keep retention and compaction away from their unfinished records. */
#pragma once

#include "coord/image/image_shares.h"
#include "proto/base/map.h"

bool queue_holds_records(const struct image *img, struct slice group);
/* Fills an empty map, which is valid as long as the image. */
void queue_holds_read(const struct image *img, struct map *holds);
/* Of the rows that hold this partition, the one with the lowest start. NULL: there is none. */
const struct image_share *queue_holds_find(const struct map *holds, struct uuid topic_id,
                                           int32_t partition);
