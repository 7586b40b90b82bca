/* Share-partitions in an image, as a sorted list. */
#include "coord/image/image_shares.h"

#include "coord/image/image_list.h"
#include "proto/base/search.h"

static int compare(const void *a, const void *b)
{
    const struct image_share *x = a, *y = b;
    int order = slice_compare(x->group, y->group);
    if (order == 0)
        order = memcmp(x->topic_id.bytes, y->topic_id.bytes, sizeof(x->topic_id.bytes));
    return order != 0 ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

ROWS(share_partitions, image_share, compare, ROW_FIELD(image_share, group),
     ROW_FIELD(image_share, topic_id), ROW_FIELD(image_share, partition),
     ROW_FIELD(image_share, state_partition), ROW_FIELD(image_share, epoch),
     ROW_FIELD(image_share, start_offset));

const struct image_share *image_shares(const struct image *img, int *count)
{
    return image_rows(img, TABLE_share_partitions, count);
}

/* The first row whose group is after this one, or with `after` 0 not before it. */
static int bound(const struct image_share *rows, int count, struct slice group, int after)
{
    return SEARCH(i, count, slice_compare(rows[i].group, group) < after);
}

const struct image_share *image_shares_of(const struct image *img, struct slice group, int *count)
{
    int all;
    const struct image_share *rows = image_shares(img, &all);
    int first = bound(rows, all, group, 0);
    *count = bound(rows, all, group, 1) - first;
    return *count > 0 ? rows + first : nullptr;
}

const struct image_share *image_find_share(const struct image *img, struct slice group,
                                           struct uuid topic_id, int32_t partition)
{
    struct image_share key = {.group = group, .topic_id = topic_id, .partition = partition};
    return image_find_row(img, TABLE_share_partitions, &key);
}
