/* Judges the links between nodes. */
#include "coord/controller/reach.h"

#include <stdlib.h>

#include "proto/base/order.h"

void reach_deinit(struct reach *r)
{
    vec_deinit(&r->nodes);
    vec_deinit(&r->cuts);
    vec_deinit(&r->backlogs);
}

ORDER_BY_THREE(by_replica, struct reach_backlog, topic_id, partition, node_id)

void reach_sort_backlogs(struct reach *r)
{
    vec_sort(&r->backlogs, by_replica);
}

const struct reach_backlog *reach_find_backlog(const struct reach *r, struct uuid topic_id,
                                               int32_t partition, int32_t node_id)
{
    struct reach_backlog key = {.topic_id = topic_id, .partition = partition, .node_id = node_id};
    return vec_search(&r->backlogs, &key, by_replica);
}

const struct reach_node *reach_find(const struct reach *r, int32_t node_id)
{
    FOR_EACH (node, r->nodes.items, r->nodes.count)
        if (node->node_id == node_id)
            return node;
    return nullptr;
}

bool reach_is_silent(const struct reach *r, int32_t node_id)
{
    const struct reach_node *node = reach_find(r, node_id);
    return node == nullptr || node->answer == REACH_SILENT;
}

static bool touches(const struct reach_cut *cut, int32_t node_id)
{
    return cut->from == node_id || cut->to == node_id;
}

static bool has_cut_with_third(const struct reach *r, int32_t peer, int32_t node_id)
{
    FOR_EACH (cut, r->cuts.items, r->cuts.count)
        if (touches(cut, peer) && !touches(cut, node_id))
            return true;
    return false;
}

const struct reach_cut *reach_own_cut(const struct reach *r, int32_t node_id)
{
    FOR_EACH (cut, r->cuts.items, r->cuts.count) {
        int32_t peer = cut->from == node_id ? cut->to : cut->from;
        if (touches(cut, node_id) && !has_cut_with_third(r, peer, node_id))
            return cut;
    }
    return nullptr;
}

const char *reach_port_name(const struct reach_cut *cut)
{
    return cut->controller_port ? "CONTROLLER port" : "broker port";
}
