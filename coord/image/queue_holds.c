/* See queue_holds.h. */
#include "coord/image/queue_holds.h"

#include "coord/image/image_resources.h"
#include "coord/image/topic_config.h"
#include "proto/base/vec.h"

struct key {
    struct uuid topic_id;
    int32_t partition;
};

bool queue_holds_records(const struct image *img, struct slice group)
{
    return topic_config_is_true(
        image_resource_config(img, RESOURCE_GROUP, group, SLICE("share.keep.unfinished")));
}

void queue_holds_read(const struct image *img, struct map *holds)
{
    int count, own;
    const struct image_share *rows = image_shares(img, &count);
    for (int at = 0; at < count; at += own) {
        (void)image_shares_of(img, rows[at].group, &own);
        if (!queue_holds_records(img, rows[at].group))
            continue;
        FOR_EACH (row, rows + at, own) {
            struct key key = {row->topic_id, row->partition};
            const struct image_share *other = map_find(holds, MAP_KEY(key));
            if (other == NULL || row->start_offset < other->start_offset)
                map_put(holds, MAP_KEY(key), (void *)row);
        }
    }
}

const struct image_share *queue_holds_find(const struct map *holds, struct uuid topic_id,
                                           int32_t partition)
{
    struct key key = {topic_id, partition};
    return holds->count > 0 ? map_find(holds, MAP_KEY(key)) : NULL;
}
