/* The heads of tiered partitions, and the cluster's store. */
#include "coord/image/image_tier.h"

#include <stdio.h>
#include <stdlib.h>

#include "coord/image/image_internal.h"
#include "coord/image/image_resources.h"
#include "coord/image/topic_config.h"
#include "proto/base/vec.h"

struct image_tier *image_tier_copy(const struct image_tier *tier)
{
    struct image_tier *copy = mem_alloc(sizeof(*copy));
    *copy = (struct image_tier){.version = tier->version,
                                .life = tier->life,
                                .start_offset = tier->start_offset,
                                .end_offset = tier->end_offset,
                                .last_epoch = tier->last_epoch,
                                .bytes = tier->bytes,
                                .objects = tier->objects,
                                .index = slice_dup(tier->index.size > 0 ? tier->index : SLICE(""))};
    atomic_init(&copy->refs, 1);
    return copy;
}

struct image_tier *image_tier_ref(struct image_tier *tier)
{
    if (tier != nullptr)
        atomic_fetch_add_explicit(&tier->refs, 1, memory_order_relaxed);
    return tier;
}

void image_tier_unref(struct image_tier *tier)
{
    if (tier == nullptr || atomic_fetch_sub_explicit(&tier->refs, 1, memory_order_acq_rel) > 1)
        return;
    slice_free(tier->index);
    free(tier);
}

bool image_tier_has_records(const struct image_tier *tier)
{
    return tier != nullptr && tier->start_offset < tier->end_offset;
}

static struct slice setting(const struct image *img, const char *name)
{
    return image_resource_config(img, RESOURCE_TIER, TIER_RESOURCE, slice_from_text(name));
}

struct slice image_tier_store(const struct image *img)
{
    struct slice stores = setting(img, TIER_STORES), first;
    return slice_next(&stores, ',', &first) ? first : SLICE_NULL;
}

static int64_t number_of(const struct image *img, const char *name)
{
    struct slice text = setting(img, name);
    int64_t number = 0;
    FOR_EACH (digit, text.data, MIN(text.size, (size_t)18))
        number = number * 10 + (*digit - '0');
    return number;
}

int64_t image_tier_generation(const struct image *img)
{
    return number_of(img, TIER_GENERATION);
}

int64_t image_tier_point_ms(const struct image *img)
{
    return number_of(img, TIER_POINT_MS);
}

int64_t image_tier_count(const struct image *img, int32_t node_id)
{
    char name[32];
    snprintf(name, sizeof(name), TIER_COUNT "%d", node_id);
    return number_of(img, name);
}

bool image_tier_is_read_only(const struct image *img)
{
    return !slice_is_null(setting(img, TIER_READ_ONLY));
}

bool image_topic_is_tiered(const struct image *img, const struct image_topic *topic)
{
    return topic_config_is_true(image_topic_config(topic, TIER_ENABLE)) &&
           !slice_is_null(image_tier_store(img));
}
