/* See mirroring.h. */
#include "broker/core/cluster/mirroring.h"

#include "coord/image/image_mirrors.h"

static enum partition_writers writers_of(const struct image_topic *topic)
{
    enum mirror_state state = topic_mirror_state(topic);
    if (topic_is_mirrored(topic))
        return state == MIRROR_CLOSING ? WRITERS_SOURCE_LAST : WRITERS_SOURCE;
    return state == MIRROR_SEALED ? WRITERS_TRANSACTIONS : WRITERS_CLIENTS;
}

struct partition_mirroring mirroring_of(const struct image *img, const struct image_topic *topic,
                                        int32_t index, int64_t wall_ms)
{
    if (topic->mirror == nullptr)
        return (struct partition_mirroring){0};
    struct mirror_partition p = topic_mirror_partition(topic, index);
    struct slice keeps =
        image_resource_config(img, RESOURCE_MIRROR, topic->mirror->name, SLICE(MIRROR_KEEP_LONGER));
    struct slice consistent =
        image_resource_config(img, RESOURCE_MIRROR, topic->mirror->name, SLICE(MIRROR_CONSISTENT));
    return (struct partition_mirroring){.writers = writers_of(topic),
                                        .cuts = p.cuts,
                                        .holds = p.held_offset >= 0,
                                        .keeps_longer = slice_equals_text(keeps, "true"),
                                        .consistent = !slice_is_null(consistent),
                                        .end_epoch = p.end_epoch,
                                        .own_epoch = p.own_epoch,
                                        .end_offset = p.end_offset,
                                        .lost_offset = p.lost_offset,
                                        .lost_end_offset = p.lost_end_offset,
                                        .held_offset = p.held_offset,
                                        .commits = p.commits,
                                        .wall_ms = wall_ms};
}
