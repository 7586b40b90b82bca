/* The metadata of a partition's mirror, as ../mirror/ reads it. */
#pragma once

#include <stdint.h>

#include "proto/base/slice.h"

/* Who may append to a partition. */
enum partition_writers {
    WRITERS_CLIENTS,
    WRITERS_SOURCE,      /* a mirror's source */
    WRITERS_SOURCE_LAST, /* likewise, but clients soon may */
    WRITERS_TRANSACTIONS /* only transactions, until they have ended */
};

/* What the metadata says about a partition's mirror; all zero without one. The fields are those of
 * struct mirror_partition in coord/image/image_mirrors.h. */
struct partition_mirroring {
    enum partition_writers writers;
    bool cuts, holds, keeps_longer;
    bool consistent; /* a failover may cut it at held_offset, and without that anywhere */
    int32_t end_epoch, own_epoch;
    int64_t end_offset, lost_offset, lost_end_offset, held_offset;
    struct slice commits; /* valid during partition_apply() only */
    int64_t wall_ms;      /* the time for markers that it writes */
};
