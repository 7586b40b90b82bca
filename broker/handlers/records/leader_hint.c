/* Finds the leaders that an answer names. */
#include "broker/handlers/records/leader_hint.h"

#include "coord/quorum/quorum.h"

static void image_renew(struct request *req)
{
    struct image *newest = quorum_image(req->parts->quorum);
    if (newest == nullptr)
        return;
    image_unref(req->image);
    req->image = newest;
}

static void note(struct leader_hints *hints, int32_t leader_id)
{
    for (int i = 0; i < hints->count; i++)
        if (hints->leaders[i] == leader_id)
            return;
    if (hints->count < LEADER_HINTS_MAX)
        hints->leaders[hints->count++] = leader_id;
}

void leader_hints_find(struct leader_hints *hints, struct request *req, struct slice topic,
                       struct uuid topic_id, int32_t index, struct current_leader *out)
{
    *out = (struct current_leader){.leader_id = -1, .leader_epoch = -1};
    image_renew(req);
    if (req->image == nullptr)
        return;
    const struct image_topic *now = uuid_is_zero(topic_id)
                                        ? image_find_topic(req->image, topic)
                                        : image_find_topic_by_id(req->image, topic_id);
    const struct image_partition *p = image_find_partition(now, index);
    if (p == nullptr || p->leader < 0)
        return;
    *out = (struct current_leader){.leader_id = p->leader, .leader_epoch = p->leader_epoch};
    note(hints, p->leader);
}

struct node_endpoint *leader_hints_endpoints(const struct leader_hints *hints, struct request *req,
                                             int32_t *count)
{
    struct node_endpoint *endpoints = produce_node_endpoint_array(&req->arena, hints->count);
    *count = 0;
    for (int i = 0; i < hints->count; i++) {
        const struct image_broker *b = image_find_broker(req->image, hints->leaders[i]);
        struct node_endpoint *e = &endpoints[*count];
        if (b == nullptr || !request_endpoint(req, b, &e->host, &e->port))
            continue;
        e->node_id = b->node_id;
        e->rack = b->rack;
        (*count)++;
    }
    return endpoints;
}
