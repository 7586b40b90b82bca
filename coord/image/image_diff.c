/* Merges the sorted topics of two images. */
#include "coord/image/image_diff.h"

struct image_diff image_diff_begin(const struct image *from, const struct image *to, bool all)
{
    return (struct image_diff){.from = from, .to = to, .all = all};
}

/* Below 0: `before` comes first, and was deleted. Above 0: `after` comes first, and is new.
 * A topic that was undeleted under another name is both. */
static int order_of(const struct image_topic *before, const struct image_topic *after)
{
    if (before == nullptr || after == nullptr)
        return before == nullptr ? 1 : -1;
    if (uuid_equal(before->id, after->id) && slice_equal(before->name, after->name))
        return 0;
    return slice_compare(before->name, after->name) <= 0 ? -1 : 1;
}

bool image_diff_next(struct image_diff *d)
{
    int32_t from_count = d->from != nullptr ? d->from->topics_count : 0;
    int32_t to_count = d->to->topics_count, i = d->from_at, k = d->to_at;
    while (!d->all && i < from_count && k < to_count && d->from->topics[i] == d->to->topics[k])
        i++, k++;
    const struct image_topic *before = i < from_count ? d->from->topics[i] : nullptr;
    const struct image_topic *after = k < to_count ? d->to->topics[k] : nullptr;
    int order = order_of(before, after);
    d->before = order <= 0 ? before : nullptr;
    d->after = order >= 0 ? after : nullptr;
    d->from_at = i + (d->before != nullptr);
    d->to_at = k + (d->after != nullptr);
    return before != nullptr || after != nullptr;
}
