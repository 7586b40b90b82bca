/* What a mirror may take over, and when. Pure, so that tests/sim/partition runs it. */
#pragma once

#include "coord/image/image.h"

/* The offset that a group gets here for the one that it has at the source. Both -1 mean not known:
 * as the high watermark here, and as the result. */
int64_t bounds_group_offset(const struct image_topic *topic, int32_t partition, int64_t committed,
                            int64_t high_watermark);

/* One partition on both sides. -1: not known. */
struct both_ends {
    int64_t source_stable, source_end;
    int64_t high_watermark, end;
};

enum promotion_wait { WAIT_NOTHING, WAIT_SOURCE, WAIT_TRANSACTION, WAIT_LEADER, WAIT_COPY };

/* What the promotion of this partition has to wait for. */
enum promotion_wait bounds_promotion_wait(struct both_ends ends);
