/* Reads the settings that keep new replicas off a broker or off its log folders. */
#include "coord/image/cordon.h"

#include "coord/image/image_resources.h"

static int times(struct slice list, struct slice wanted)
{
    struct slice entry;
    int n = 0;
    while (slice_next(&list, ',', &entry))
        n += slice_equal(entry, wanted);
    return n;
}

bool cordon_names(struct slice cordoned, struct slice dir)
{
    return times(cordoned, SLICE("*")) > 0 || times(cordoned, dir) > 0;
}

bool cordon_is_valid(struct slice cordoned, struct slice dirs)
{
    struct slice rest = cordoned, entry;
    if (slice_next(&rest, ',', &entry) && slice_is_null(rest) &&
        (entry.size == 0 || slice_equals_text(entry, "*")))
        return true;
    rest = cordoned;
    while (slice_next(&rest, ',', &entry)) {
        if (times(dirs, entry) == 0 || times(cordoned, entry) > 1)
            return false;
    }
    return true;
}

bool cordon_is_whole(const struct image *img, int32_t node_id)
{
    struct slice cordoned = image_broker_config(img, node_id, CORDONED_LOG_DIRS);
    struct slice dirs = image_broker_config(img, node_id, BROKER_LOG_DIRS), dir;
    if (slice_is_null(cordoned))
        cordoned = image_broker_config(img, node_id, BROKER_CORDONED_LOG_DIRS);
    if (cordoned.size == 0 || slice_is_null(dirs))
        return slice_equals_text(cordoned, "*");
    while (slice_next(&dirs, ',', &dir)) {
        if (!cordon_names(cordoned, dir))
            return false;
    }
    return true;
}

bool drain_is_wanted(const struct image *img, int32_t node_id)
{
    return slice_equals_text(image_broker_config(img, node_id, BROKER_DRAIN), "true");
}
