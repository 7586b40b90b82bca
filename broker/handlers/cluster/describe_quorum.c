/*
 * DescribeQuorum (KIP-595, 836): the voters, the leader, and the position of each node in the
 * metadata log. Any node can answer. It asks all others for their position, with an AwaitImage for
 * an index that every node has.
 */
#include <stdlib.h>

#include "broker/core/cluster/peers.h"
#include "broker/core/requests/request.h"
#include "broker/node.h"
#include "proto/base/clock.h"

#define TOPIC SLICE("__cluster_metadata")
constexpr int WAIT_MS_MAX = 1000;

struct member {
    int32_t node_id;
    bool is_voter;
    int64_t end_offset; /* -1: it did not answer */
};

struct survey {
    struct request *req;
    int count;
    int open;               /* of the two questions, to brokers and to controllers */
    struct member *members; /* the brokers, and then the other nodes of the quorum */
    struct quorum_member nodes[QUORUM_MEMBERS_MAX];
    int nodes_count;
};

static void node_fill(struct request *req, const struct quorum_member *m,
                      struct describe_quorum_node *o)
{
    const char *colon = strrchr(m->address, ':');
    o->node_id = m->node_id;
    if (colon == nullptr)
        return; /* after a move, a member's address is known only when it has connected */
    o->listeners = describe_quorum_listener_array(&req->arena, 1);
    o->listeners_count = 1;
    o->listeners[0].name = slice_from_text(req->node->config.controller.name);
    if (o->listeners[0].name.size == 0)
        o->listeners[0].name = SLICE("CONTROLLER");
    o->listeners[0].host =
        arena_copy(&req->arena, slice_of(m->address, (size_t)(colon - m->address)));
    o->listeners[0].port = (uint16_t)strtol(colon + 1, nullptr, 10);
}

static void nodes_fill(const struct survey *s, struct describe_quorum_response *out)
{
    out->nodes = describe_quorum_node_array(&s->req->arena, s->nodes_count);
    FOR_EACH (node, s->nodes, s->nodes_count)
        if (node->voter)
            node_fill(s->req, node, &out->nodes[out->nodes_count++]);
}

static int64_t end_of(const struct survey *s, int32_t node_id)
{
    int64_t end = -1;
    for (int i = 0; i < s->count; i++)
        if (s->members[i].node_id == node_id)
            end = s->members[i].end_offset;
    return end;
}

static void state_fill(const struct member *m, int64_t leader_end,
                       struct describe_quorum_replica_state *o)
{
    int64_t now_ms = clock_wall_ms();
    o->replica_id = m->node_id;
    o->log_end_offset = MIN(m->end_offset, leader_end);
    if (m->end_offset < 0)
        return;
    o->last_fetch_timestamp = now_ms;
    o->last_caught_up_timestamp = m->end_offset >= leader_end ? now_ms : -1;
}

static void partition_fill(const struct survey *s, struct describe_quorum_partition_result *o)
{
    struct arena *arena = &s->req->arena;
    struct quorum_status status;
    quorum_status(s->req->node->quorum, &status);
    int64_t leader_end = end_of(s, status.leader_id);
    if (leader_end < 0) {
        o->error_code = ERR_NOT_LEADER_OR_FOLLOWER;
        return;
    }
    o->leader_id = status.leader_id;
    o->leader_epoch = (int32_t)status.term;
    o->high_watermark = leader_end;
    o->current_voters = describe_quorum_replica_state_array(arena, s->count);
    o->observers = describe_quorum_replica_state_array(arena, s->count);
    for (int i = 0; i < s->count; i++) {
        const struct member *m = &s->members[i];
        if (m->is_voter)
            state_fill(m, leader_end, &o->current_voters[o->current_voters_count++]);
        else
            state_fill(m, leader_end, &o->observers[o->observers_count++]);
    }
}

static void finish(struct request *req, void *arg)
{
    thread_assert(&NET);
    struct describe_quorum_response *out = req->out;
    partition_fill(arg, &out->topics[0].partitions[0]);
    nodes_fill(arg, out);
    request_reply(req);
}

static void answered(void *arg, int32_t node_id, int err, const void *response)
{
    struct survey *s = arg;
    const struct await_image_response *in = response;
    for (int i = 0; err == 0 && i < s->count; i++)
        if (s->members[i].node_id == node_id)
            s->members[i].end_offset = in->applied_index + 1;
}

static void question_ended(void *arg)
{
    struct survey *s = arg;
    if (--s->open == 0)
        request_resume(s->req, finish, s);
}

static void member_add(struct survey *s, const struct quorum_status *status, int32_t id)
{
    bool here = id == s->req->node->self.id;
    s->members[s->count++] = (struct member){.node_id = id,
                                             .is_voter = quorum_status_votes(status, id),
                                             .end_offset = here ? status->applied_index + 1 : -1};
}

static void members_fill(struct survey *s)
{
    struct request *req = s->req;
    const struct image *img = req->image;
    struct quorum_status status;
    quorum_status(req->node->quorum, &status);
    s->nodes_count = quorum_members(req->node->quorum, s->nodes, QUORUM_MEMBERS_MAX);
    s->members = arena_need(&req->arena,
                            sizeof(*s->members) * (size_t)(img->brokers_count + s->nodes_count));
    FOR_EACH (b, img->brokers, img->brokers_count)
        member_add(s, &status, (*b)->node_id);
    FOR_EACH (node, s->nodes, s->nodes_count)
        if (image_find_broker(img, node->node_id) == nullptr)
            member_add(s, &status, node->node_id);
}

/* Fills in the answer's topics. Returns true if the request names only the metadata partition. Any
 * other request gets UNKNOWN_TOPIC_OR_PARTITION for all its partitions. */
static bool topics_fill(struct request *req, const struct describe_quorum_request *in,
                        struct describe_quorum_response *out)
{
    bool known = in->topics_count == 1 && slice_equal(in->topics[0].topic_name, TOPIC) &&
                 in->topics[0].partitions_count == 1 &&
                 in->topics[0].partitions[0].partition_index == 0;
    out->topics = describe_quorum_topic_result_array(&req->arena, in->topics_count);
    out->topics_count = in->topics_count;
    for (int i = 0; i < in->topics_count; i++) {
        struct describe_quorum_topic_result *o = &out->topics[i];
        int32_t count = in->topics[i].partitions_count;
        o->topic_name = in->topics[i].topic_name;
        o->partitions = describe_quorum_partition_result_array(&req->arena, count);
        o->partitions_count = count;
        for (int k = 0; k < count; k++) {
            o->partitions[k].partition_index = in->topics[i].partitions[k].partition_index;
            o->partitions[k].error_code = known ? ERR_NONE : ERR_UNKNOWN_TOPIC_OR_PARTITION;
        }
    }
    return known;
}

HANDLER(describe_quorum)
{
    thread_assert(&NET);
    if (!topics_fill(req, in, out) || req->image == nullptr) {
        request_reply(req);
        return;
    }
    struct survey *s = arena_need(&req->arena, sizeof(*s));
    s->req = req;
    s->open = 2;
    members_fill(s);
    struct await_image_request any = {.index = -1};
    struct peers_question question = {.api_key = API_AWAIT_IMAGE,
                                      .message = &any,
                                      .timeout_ms = WAIT_MS_MAX,
                                      .except = req->node->self.id,
                                      .answered = answered,
                                      .done = question_ended,
                                      .arg = s};
    request_hold(req);
    peers_ask_controllers(req->node->peers, req->thread, req->image, s->nodes, s->nodes_count,
                          &question);
    peers_ask(req->node->peers, req->thread, req->image, &question);
}
