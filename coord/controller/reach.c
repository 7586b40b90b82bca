/* Judges the links between nodes. */
#include "coord/controller/reach.h"

void reach_deinit(struct reach *r)
{
    vec_deinit(&r->nodes);
    vec_deinit(&r->cuts);
}

const struct reach_node *reach_find(const struct reach *r, int32_t node_id)
{
    FOR_EACH (node, r->nodes.items, r->nodes.count)
        if (node->node_id == node_id)
            return node;
    return NULL;
}

bool reach_is_silent(const struct reach *r, int32_t node_id)
{
    const struct reach_node *node = reach_find(r, node_id);
    return node == NULL || node->answer == REACH_SILENT;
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
    return NULL;
}

const char *reach_port_name(const struct reach_cut *cut)
{
    return cut->controller_port ? "CONTROLLER port" : "broker port";
}
