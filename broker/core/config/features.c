/* The table of features. */
#include "broker/core/config/features.h"

#include <stdlib.h>

#include "coord/image/image_resources.h"
#include "coord/image/level.h"

/* metadata.version is there for clients and tools. The version of Millrace's own metadata is
 * LEVEL_FEATURE. A feature that Millrace does not have yet has only level 0. It is shown, but
 * cannot be enabled. */
const struct feature features[] = {
    {"eligible.leader.replicas.version", 1, 1, 1}, /* always enabled */
    {"group.version", 0, 1, 1},
    {"metadata.version", 7, 33, 33}, /* 3.3-IV3 to 4.4-IV2 */
    {LEVEL_FEATURE, LEVEL_FIRST, LEVEL_NOW, LEVEL_FIRST},
    {"kraft.version", 0, 0, 0}, /* voters are not changed by hand */
    {"share.version", 0, 2, 2}, /* 2: dead letters */
    {"streams.version", 0, 1, 1},
    {"transaction.version", 0, 2, 2},
};
const int features_count = (int)ARRAY_COUNT(features);

const struct feature *feature_find(struct slice name)
{
    for (int i = 0; i < features_count; i++)
        if (slice_equals_text(name, features[i].name))
            return &features[i];
    return nullptr;
}

int16_t feature_level(const struct image *img, const struct feature *f)
{
    struct slice set = SLICE_NULL;
    char text[8] = "";
    if (img != nullptr)
        set = image_resource_config(img, RESOURCE_FEATURE, FEATURES_RESOURCE,
                                    slice_from_text(f->name));
    if (slice_is_null(set))
        return f->initial;
    memcpy(text, set.data, MIN(set.size, sizeof(text) - 1));
    return (int16_t)strtol(text, nullptr, 10);
}
