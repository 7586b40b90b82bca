/* See queue_holds.h. */
#include "coord/image/queue_holds.h"

#include "coord/image/image_resources.h"
#include "coord/image/topic_config.h"
#include "proto/base/vec.h"

struct key {
    struct uuid topic_id;
    int32_t partition, how;
};

static struct slice setting(const struct image *img, struct slice group, const char *name)
{
    return image_resource_config(img, RESOURCE_GROUP, group, slice_from_text(name));
}

enum queue_hold queue_hold_of(const struct image *img, struct slice group)
{
    struct slice keeps = setting(img, group, "share.keep.unfinished");
    if (!slice_is_null(keeps))
        return topic_config_is_true(keeps) ? QUEUE_HOLDS_ALL : QUEUE_HOLDS_NOTHING;
    struct slice delay = setting(img, group, "share.delivery.delay.ms");
    bool delays = setting(img, group, "share.delay.header").size > 0 ||
                  (delay.size > 0 && !slice_equals_text(delay, "0"));
    return delays ? QUEUE_HOLDS_DELAYED : QUEUE_HOLDS_NOTHING;
}

void queue_holds_read(const struct image *img, struct map *holds)
{
    int count, own;
    const struct image_share *rows = image_shares(img, &count);
    for (int at = 0; at < count; at += own) {
        (void)image_shares_of(img, rows[at].group, &own);
        enum queue_hold how = queue_hold_of(img, rows[at].group);
        if (how == QUEUE_HOLDS_NOTHING)
            continue;
        FOR_EACH (row, rows + at, own) {
            struct key key = {row->topic_id, row->partition, how};
            const struct image_share *other = map_find(holds, MAP_KEY(key));
            if (other == nullptr || row->start_offset < other->start_offset)
                map_put(holds, MAP_KEY(key), (void *)row);
        }
    }
}

static const struct image_share *find(const struct map *holds, struct key key)
{
    return holds->count > 0 ? map_find(holds, MAP_KEY(key)) : nullptr;
}

const struct image_share *queue_holds_find(const struct map *holds, struct uuid topic_id,
                                           int32_t partition)
{
    return find(holds, (struct key){topic_id, partition, QUEUE_HOLDS_ALL});
}

const struct image_share *queue_holds_find_delayed(const struct map *holds, struct uuid topic_id,
                                                   int32_t partition)
{
    return find(holds, (struct key){topic_id, partition, QUEUE_HOLDS_DELAYED});
}
