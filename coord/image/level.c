/* The cluster's level. It is stored with the features that were set. */
#include "coord/image/level.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "coord/image/image_resources.h"
#include "proto/base/logging.h"
#include "proto/base/vec.h"

static int parse(struct slice value)
{
    char text[8] = "";
    if (slice_is_null(value))
        return LEVEL_FIRST;
    memcpy(text, value.data, MIN(value.size, sizeof(text) - 1));
    return (int)strtol(text, nullptr, 10);
}

int level_of(const struct image *img)
{
    return parse(
        image_resource_config(img, RESOURCE_FEATURE, FEATURES_RESOURCE, SLICE(LEVEL_FEATURE)));
}

bool level_is_below_floor(const struct image *img)
{
    return !slice_is_null(img->cluster_id) && level_of(img) < LEVEL_FLOOR;
}

void level_floor_explain(const struct image *img, struct buffer *out)
{
    int older = 0;
    FOR_EACH (b, img->brokers, img->brokers_count)
        if ((*b)->level < LEVEL_FLOOR)
            buffer_printf(out, "%s%d", older++ == 0 ? "Waiting for broker " : ", ", (*b)->node_id);
    if (older == 0)
        buffer_printf(out, "Waiting for the nodes that only vote");
    buffer_printf(
        out,
        " to start with this version. It serves from metadata level %d on, and the cluster "
        "has level %d. So it cannot be upgraded node by node: stop all nodes, install this "
        "version on each, and start them. Until all have started, you can go back.",
        LEVEL_FLOOR, level_of(img));
    if (older > 0)
        buffer_printf(out,
                      " If a broker is gone for good: millrace cluster unregister FILE BROKER");
}

enum error_code level_check_change(const struct image *img, struct slice wanted,
                                   struct reason *reason)
{
    int now = level_of(img), next = parse(wanted);
    if (next < now)
        return reason_refuse(reason, ERR_INVALID_UPDATE_VERSION,
                             "The metadata may already use features of level %d", now);
    for (int i = 0; next > now && i < img->brokers_count; i++) {
        const struct image_broker *b = img->brokers[i];
        if (b->level >= next)
            continue;
        return reason_refuse(reason, ERR_INVALID_UPDATE_VERSION,
                             "Broker %d knows levels up to %d only: upgrade or unregister it",
                             b->node_id, b->level);
    }
    return ERR_NONE;
}

void level_require_known(const struct image *img)
{
    int level = level_of(img);
    if (level <= LEVEL_NOW)
        return;
    LOG_ERROR("the cluster's metadata needs newer software than this, stopping",
              "feature=" LEVEL_FEATURE " cluster=%d known=%d", level, LEVEL_NOW);
    _exit(EXIT_FAILURE);
}
