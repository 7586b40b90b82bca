/* Tells a replica what the metadata says about its mirror. */
#pragma once

#include "coord/image/image.h"
#include "replication/partition/partition.h"

/* The result borrows from the image. */
struct partition_mirroring mirroring_of(const struct image *img, const struct image_topic *topic,
                                        int32_t index, int64_t wall_ms);
