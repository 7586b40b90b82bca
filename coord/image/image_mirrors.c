/* Finds mirrors in an image, and copies what a topic knows of its mirror. */
#include "coord/image/image_mirrors.h"

#include <stdlib.h>

#include "coord/image/image_internal.h"
#include "coord/image/image_tier.h"
#include "proto/base/check.h"
#include "proto/base/vec.h"

static const struct mirror_partition UNTOUCHED = {
    .end_offset = -1, .end_epoch = -1, .held_offset = -1};

const struct image_resource *image_find_mirror(const struct image *img, struct slice name)
{
    return image_find_resource(img, RESOURCE_MIRROR, name);
}

const struct image_resource *image_mirrors(const struct image *img, int *count)
{
    return image_resources_of(img, RESOURCE_MIRROR, count);
}

struct slice mirror_setting(const struct image_resource *mirror, const char *key)
{
    return configs_find(mirror->configs, mirror->configs_count, slice_from_text(key));
}

enum mirror_state topic_mirror_state(const struct image_topic *topic)
{
    return topic != nullptr && topic->mirror != nullptr ? (enum mirror_state)topic->mirror->state
                                                        : MIRROR_NONE;
}

bool topic_is_mirrored(const struct image_topic *topic)
{
    enum mirror_state state = topic_mirror_state(topic);
    return state >= MIRROR_FOLLOWING && state <= MIRROR_CLOSING;
}

struct mirror_partition topic_mirror_partition(const struct image_topic *topic, int32_t index)
{
    const struct topic_mirror *m = topic->mirror;
    return m != nullptr && index >= 0 && index < m->partitions_count ? m->partitions[index]
                                                                     : UNTOUCHED;
}

bool topic_can_return(const struct image_topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct mirror_partition m = topic_mirror_partition(topic, i);
        const struct image_tier *tier = topic->partitions[i].tier;
        if (m.own_epoch == 0 || m.end_offset < 0 ||
            (tier != nullptr && tier->end_offset > m.end_offset))
            return false;
    }
    return true;
}

const char *mirror_state_name(enum mirror_state state)
{
    static const char *const NAMES[MIRROR_STATES] = {"none",    "following", "paused", "stopped",
                                                     "closing", "promoted",  "sealed"};
    return (unsigned)state < MIRROR_STATES ? NAMES[state] : "unknown";
}

struct topic_mirror *topic_mirror_copy(const struct topic_mirror *m, int32_t partitions)
{
    if (m == nullptr)
        return nullptr;
    struct topic_mirror *copy = mem_alloc(sizeof(*copy));
    *copy = *m;
    copy->name = slice_dup(m->name);
    copy->reason = slice_dup(m->reason);
    copy->partitions_count = MAX(partitions, m->partitions_count);
    copy->partitions = mem_alloc((size_t)copy->partitions_count * sizeof(*copy->partitions));
    for (int32_t i = 0; i < copy->partitions_count; i++) {
        struct mirror_partition *p = &copy->partitions[i];
        *p = i < m->partitions_count ? m->partitions[i] : UNTOUCHED;
        p->commits = p->commits.size > 0 ? slice_dup(p->commits) : SLICE_NULL;
    }
    return copy;
}

void topic_mirror_free(struct topic_mirror *m)
{
    if (m == nullptr)
        return;
    FOR_EACH (p, m->partitions, m->partitions_count)
        slice_free(p->commits);
    free(m->partitions);
    slice_free(m->name);
    slice_free(m->reason);
    free(m);
}
