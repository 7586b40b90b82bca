/* Compares this node's folders with what the metadata has removed. */
#include "broker/core/cluster/leftovers.h"

#include "coord/image/image_deleted.h"
#include "coord/quorum/quorum.h"
#include "proto/base/ids.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"
#include "replication/replicas/shelf.h"
#include "replication/replicas/strays.h"

struct key {
    struct uuid topic_id;
    int32_t index; /* -1: the whole topic */
};

struct known {
    struct replicas *rs;
    const struct image *before, *img;
    int32_t node_id;
    struct map removed; /* struct key -> any pointer */
};

static void removal_found(void *arg, struct uuid topic_id, int32_t partition)
{
    struct known *k = arg;
    struct key key = {topic_id, partition};
    (void)map_put(&k->removed, MAP_KEY(key), k);
}

static bool was_removed(const struct known *k, struct uuid topic_id, int32_t index)
{
    struct key key = {topic_id, index};
    return map_find(&k->removed, MAP_KEY(key)) != nullptr;
}

static bool was_deleted(void *arg, struct uuid topic_id)
{
    const struct known *k = arg;
    return image_keeps_topic(k->before, topic_id) && !image_keeps_topic(k->img, topic_id);
}

static enum folder_fate fate_of(void *arg, struct uuid topic_id, int32_t index)
{
    const struct known *k = arg;
    const struct image_topic *t = image_find_topic_by_id(k->img, topic_id);
    const struct image_partition *p = image_find_partition(t, index);
    if (p != nullptr && ids_contain(p->replicas, p->replicas_count, k->node_id))
        return FOLDER_SERVED;
    if (image_find_deleted(k->img, topic_id) != nullptr)
        return FOLDER_KEPT;
    if (k->before != nullptr ? !image_keeps_topic(k->before, topic_id)
                             : !was_removed(k, topic_id, t != nullptr ? index : -1))
        return FOLDER_UNKNOWN;
    return t != nullptr ? FOLDER_MOVED : FOLDER_DELETED;
}

/* Its topic may have been undeleted under another name. It gets that one by way of the shelf. */
static void check_name(void *arg, struct replica *r)
{
    const struct known *k = arg;
    const struct image_topic *t = image_find_topic_by_id(k->img, r->topic_id);
    if (t != nullptr && !slice_equal(t->name, r->topic))
        shelf_put(k->rs, r->topic_id, r->index);
}

void leftovers_sort_out(struct replicas *rs, struct quorum *quorum, const struct image *img,
                        int32_t node_id)
{
    struct known k = {.rs = rs, .img = img, .node_id = node_id};
    if (quorum_each_removal(quorum, node_id, removal_found, &k) != 0)
        LOG_WARN("could not read which topics were deleted", "next=\"their folders are kept\"");
    strays_sort_out(rs, fate_of, &k);
    replicas_each(rs, check_name, &k);
    map_deinit(&k.removed);
}

void leftovers_delete(struct replicas *rs, const struct image *before, const struct image *img,
                      int32_t node_id)
{
    struct known k = {.before = before, .img = img, .node_id = node_id};
    shelf_sort_out(rs, fate_of, &k);
    strays_delete(rs, was_deleted, &k);
}
