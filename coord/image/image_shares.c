/* Share-partitions in an image, as a sorted list. */
#include "coord/image/image_shares.h"

#include "coord/image/image_list.h"

static int compare(const void *a, const void *b)
{
    const struct image_share *x = a, *y = b;
    int order = slice_compare(x->group, y->group);
    if (order == 0)
        order = memcmp(x->topic_id.bytes, y->topic_id.bytes, sizeof(x->topic_id.bytes));
    return order != 0 ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

static const struct row_kind SHARES = {sizeof(struct image_share), 0, 1, compare};

const struct image_share *image_shares(const struct image *img, int *count)
{
    *count = img->shares != NULL ? img->shares->count : 0;
    return img->shares != NULL ? (const struct image_share *)(void *)img->shares->rows : NULL;
}

/* The first row whose group is after this one, or with `after` 0 not before it. */
static int bound(const struct image_share *rows, int count, struct slice group, int after)
{
    int low = 0, high = count;
    while (low < high) {
        int middle = (low + high) / 2;
        if (slice_compare(rows[middle].group, group) < after)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct image_share *image_shares_of(const struct image *img, struct slice group, int *count)
{
    int all;
    const struct image_share *rows = image_shares(img, &all);
    int first = bound(rows, all, group, 0);
    *count = bound(rows, all, group, 1) - first;
    return *count > 0 ? rows + first : NULL;
}

const struct image_share *image_find_share(const struct image *img, struct slice group,
                                           struct uuid topic_id, int32_t partition)
{
    struct image_share key = {.group = group, .topic_id = topic_id, .partition = partition};
    return image_list_find(img->shares, &key);
}

void image_put_shares(struct image *img, const struct image_share *shares, int count)
{
    image_list_edit(img, &img->shares, &SHARES, shares, count, false);
}

void image_remove_shares(struct image *img, const struct image_share *shares, int count)
{
    image_list_edit(img, &img->shares, &SHARES, shares, count, true);
}
