/* The lists of deleted topics in an image. */
#include "coord/image/image_deleted.h"

#include "coord/image/image_access.h"
#include "coord/image/image_list.h"
#include "proto/base/order.h"
#include "proto/base/vec.h"

ORDER_BY(compare_deleted, struct deleted_topic, id)
ORDER_BY(compare_undeleted, struct undeleted_topic, id)
ORDER_BY_THREE(compare_shares, struct image_share, topic_id, group, partition)
ORDER_BY_TWO(compare_places, struct missed_marker, topic_id, partition)
ORDER_FUNCTION(compare_markers, struct missed_marker, compare_places(x, y),
               ORDER(x->leader_epoch, y->leader_epoch) ?: ORDER(x->producer_id, y->producer_id))

ROWS(deleted_topics, deleted_topic, compare_deleted, ROW_FIELD(deleted_topic, id),
     ROW_FIELD(deleted_topic, name), ROW_FIELD(deleted_topic, deleted_index),
     ROW_FIELD(deleted_topic, deleted_ms), ROW_FIELD(deleted_topic, until_ms),
     ROW_FIELD(deleted_topic, tiered), ROW_BLOB(deleted_topic, value));
ROWS(deleted_shares, image_share, compare_shares, ROW_FIELD(image_share, topic_id),
     ROW_FIELD(image_share, group), ROW_FIELD(image_share, partition),
     ROW_FIELD(image_share, state_partition), ROW_FIELD(image_share, epoch),
     ROW_FIELD(image_share, start_offset));
ROWS(undeleted_topics, undeleted_topic, compare_undeleted, ROW_FIELD(undeleted_topic, id),
     ROW_FIELD(undeleted_topic, renamed_index));
ROWS(missed_markers, missed_marker, compare_markers, ROW_FIELD(missed_marker, topic_id),
     ROW_FIELD(missed_marker, partition), ROW_FIELD(missed_marker, leader_epoch),
     ROW_FIELD(missed_marker, producer_id), ROW_FIELD(missed_marker, producer_epoch),
     ROW_FIELD(missed_marker, commits));

const struct deleted_topic *image_deleted_topics(const struct image *img, int *count)
{
    return image_rows(img, TABLE_deleted_topics, count);
}

const struct deleted_topic *image_find_deleted(const struct image *img, struct uuid id)
{
    return image_find_row(img, TABLE_deleted_topics, &(struct deleted_topic){.id = id});
}

const struct undeleted_topic *image_find_undeleted(const struct image *img, struct uuid id)
{
    return image_find_row(img, TABLE_undeleted_topics, &(struct undeleted_topic){.id = id});
}

bool image_keeps_topic(const struct image *img, struct uuid id)
{
    return image_find_topic_by_id(img, id) != nullptr || image_find_deleted(img, id) != nullptr;
}

const struct image_share *image_find_deleted_share(const struct image *img, struct slice group,
                                                   struct uuid topic_id, int32_t partition)
{
    struct image_share key = {.group = group, .topic_id = topic_id, .partition = partition};
    return image_find_row(img, TABLE_deleted_shares, &key);
}

const struct missed_marker *image_missed_markers(const struct image *img, struct uuid topic_id,
                                                 int32_t partition, int *count)
{
    int all;
    const struct missed_marker *rows = image_rows(img, TABLE_missed_markers, &all);
    struct missed_marker key = {.topic_id = topic_id, .partition = partition};
    const struct missed_marker *first =
        all > 0 ? bsearch(&key, rows, (size_t)all, sizeof(key), compare_places) : nullptr;
    *count = 0;
    if (first == nullptr)
        return nullptr;
    while (first > rows && compare_places(first - 1, &key) == 0)
        first--;
    while (first + *count < rows + all && compare_places(first + *count, &key) == 0)
        (*count)++;
    return first;
}

static bool applies(const struct acl *acl, struct slice name)
{
    if (acl->resource != ACL_TOPIC)
        return false;
    if (acl->pattern == ACL_PREFIXED)
        return slice_equal(acl->name, slice_of(name.data, MIN(name.size, acl->name.size)));
    return slice_equal(acl->name, name) || slice_equal(acl->name, ACL_ALL_NAMES);
}

struct acl *image_acls_of_topic(const struct image *img, struct slice name, struct arena *arena,
                                int *count)
{
    int all;
    size_t found = 0;
    const struct acl *acls = image_acls(img, &all);
    FOR_EACH (acl, acls, all)
        found += applies(acl, name);
    struct acl *out = arena_need(arena, found * sizeof(*out));
    *count = 0;
    FOR_EACH (acl, acls, all)
        if (applies(acl, name))
            out[(*count)++] = *acl;
    return out;
}
