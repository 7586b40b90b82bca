/* See drained_id.h. */
#include "broker/core/cluster/drained_id.h"

#include <stdio.h>

#include "coord/controller/balance.h"
#include "coord/image/cordon.h"
#include "coord/image/image_resources.h"
#include "proto/base/logging.h"

constexpr int COMMAND_MS = 1000;

static bool is_newcomer(const struct link_parts *parts, const struct image *img)
{
    struct slice former = image_broker_config(img, parts->self->id, BROKER_LOG_DIR_IDS);
    for (int i = 0; i < replicas_dirs_count(parts->replicas); i++)
        if (cordon_names(former, slice_from_text(replicas_dir_id(parts->replicas, i))))
            return false;
    return replicas_disk_is_new(parts->replicas) && atomic_load(&parts->self->broker_epoch) < 0;
}

bool drained_id_take(const struct link_parts *parts)
{
    struct image *img = quorum_image(parts->quorum);
    int32_t id = parts->self->id;
    bool may = img != nullptr && drain_is_wanted(img, id) &&
               image_find_broker(img, id) == nullptr && is_newcomer(parts, img) &&
               drain_left(img, id) == 0;
    image_unref(img);
    if (!may)
        return false;
    char name[16];
    snprintf(name, sizeof(name), "%d", id);
    struct command_config_op op = {BROKER_DRAIN, CONFIG_DELETE, SLICE_NULL};
    struct alter_resource alter = {
        .kind = RESOURCE_BROKER, .name = slice_from_text(name), .ops = &op, .ops_count = 1};
    LOG_INFO("this node is empty, and takes the id of a drained broker", "node_id=%d", id);
    /* The next hello shows whether the drain has ended. */
    quorum_submit(parts->quorum, COMMAND(alter_resource, &alter), COMMAND_MS, nullptr, nullptr);
    return true;
}
