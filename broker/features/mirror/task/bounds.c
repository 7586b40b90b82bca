/* See bounds.h. */
#include "broker/features/mirror/task/bounds.h"

#include "coord/image/image_mirrors.h"
#include "proto/base/mutant.h"

int64_t bounds_group_offset(const struct image_topic *topic, int32_t partition, int64_t committed,
                            int64_t high_watermark)
{
    int64_t limit = topic_is_mirrored(topic) ? high_watermark
                                             : topic_mirror_partition(topic, partition).end_offset;
    return MUTANT(MUTANT_MIRROR_OFFSET_AHEAD) ? committed : MIN(committed, limit);
}

enum promotion_wait bounds_promotion_wait(struct both_ends e)
{
    if (e.source_end < 0 || e.source_stable < 0)
        return WAIT_SOURCE;
    if (e.source_stable < e.source_end)
        return WAIT_TRANSACTION;
    if (e.end < 0)
        return WAIT_LEADER;
    bool committed = e.high_watermark == e.source_end || MUTANT(MUTANT_MIRROR_PROMOTES_EARLY);
    return committed && e.end == e.source_end ? WAIT_NOTHING : WAIT_COPY;
}
