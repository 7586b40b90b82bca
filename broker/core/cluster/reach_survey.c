/* Tries this node's links, and asks other nodes with ClusterStatus to try theirs. */
#include "broker/core/cluster/reach_survey.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/cluster/backlogs.h"
#include "coord/controller/report.h"
#include "coord/image/cordon.h"
#include "proto/base/ids.h"
#include "proto/base/order.h"
#include "proto/messages.h"

constexpr int TRY_MS = 1500;
constexpr int ASK_MS = 2 * TRY_MS;
/* A shorter wait takes busy nodes for dead. A longer one outlasts a container's health check. */
constexpr int ROLL_MS = 2000;
/* For a node's own survey, only the links of the node and of so many others are tried. Otherwise
 * the start of a large cluster would open too many connections. */
constexpr int WITNESSES = 2;
constexpr int64_t BACKLOG_BYTES_MAX = (int64_t)1 << 42; /* so that no sum overflows */

struct reach_survey {
    struct reach_question q;
    struct image *img;
    struct quorum_status status;
    struct reach found;
    int64_t ask_ms;
    bool needs_majority; /* if too few voters answer, the fenced ones are asked, too */
    int open;            /* calls without an answer, plus one at the beginning */
};

struct reach_call {
    struct reach_survey *survey;
    int32_t node_id;
    bool controller_port;
};

static struct reach_survey *survey_new(const struct reach_question *q)
{
    struct reach_survey *s = mem_alloc(sizeof(*s));
    *s =
        (struct reach_survey){.q = *q, .img = quorum_image(q->quorum), .ask_ms = ASK_MS, .open = 1};
    quorum_status(q->quorum, &s->status);
    return s;
}

ORDER_BY(by_node, struct reach_node, node_id)

ORDER_BY_THREE(by_link, struct reach_cut, from, to, controller_port)

static void voters_ask(struct reach_survey *s);

/* The result is sorted, because `restart-check --wait` prints each text that differs. */
static void survey_release(struct reach_survey *s)
{
    if (s->open == 1 && s->needs_majority)
        voters_ask(s);
    if (--s->open > 0)
        return;
    vec_sort(&s->found.nodes, by_node);
    vec_sort(&s->found.cuts, by_link);
    reach_sort_backlogs(&s->found);
    s->q.done(s->q.arg, &s->found);
    reach_deinit(&s->found);
    image_unref(s->img);
    free(s);
}

static struct reach_call *call_new(struct reach_survey *s, int32_t node_id, bool controller_port)
{
    struct reach_call *call = mem_alloc(sizeof(*call));
    *call = (struct reach_call){s, node_id, controller_port};
    s->open++;
    return call;
}

static void call_free(struct reach_call *call)
{
    survey_release(call->survey);
    free(call);
}

/* Returns NULL if the node has answered. `r` may be NULL. */
static const char *error_of(const struct reach_call *call, int err,
                            const struct cluster_status_response *r)
{
    if (err != 0)
        return err == -ENXIO ? "its address is not known" : strerror(-err);
    if (r != nullptr && r->error_code != ERR_NONE)
        return error_name(r->error_code);
    if (r != nullptr && r->tried_by >= 0 && r->tried_by != call->node_id)
        return "another node answers there";
    return nullptr;
}

static bool one_votes(const struct reach_survey *s, int32_t node_id)
{
    return quorum_status_votes(&s->status, s->q.self) || quorum_status_votes(&s->status, node_id);
}

static bool both_are_brokers(const struct reach_survey *s, int32_t node_id)
{
    return !node_only_votes(s->img, s->q.self) && !node_only_votes(s->img, node_id);
}

/* --- The links of this node --- */

static void tried(void *arg, int err, const void *response)
{
    struct reach_call *call = arg;
    const char *error = error_of(call, err, call->controller_port ? response : nullptr);
    if (error != nullptr) {
        struct reach_cut cut = {call->survey->q.self, call->node_id, call->controller_port, ""};
        snprintf(cut.error, sizeof(cut.error), "%s", error);
        vec_push(&call->survey->found.cuts, cut);
    }
    call_free(call);
}

static void links_try(struct reach_survey *s, const int32_t *nodes, int count)
{
    thread_assert(&NET);
    struct cluster_status_request who = {.restart_of = -1, .tries = true};
    struct api_versions_request versions;
    api_versions_request_init(&versions);
    for (int i = 0; i < count; i++) {
        int32_t id = nodes[i];
        if (id == s->q.self || ids_contain(nodes, i, id))
            continue;
        if (one_votes(s, id))
            peers_call(s->q.peers, s->q.thread, s->img,
                       &(struct peers_call){id, PEERS_CONTROLLER, API_CLUSTER_STATUS, &who, TRY_MS,
                                            tried, .arg = call_new(s, id, true)});
        if (both_are_brokers(s, id))
            peers_call(s->q.peers, s->q.thread, s->img,
                       &(struct peers_call){id, PEERS_BROKER, API_API_VERSIONS, &versions, TRY_MS,
                                            tried, .arg = call_new(s, id, false)});
    }
}

void reach_try(const struct reach_question *q, const int32_t *nodes, int count)
{
    struct reach_survey *s = survey_new(q);
    links_try(s, nodes, count);
    survey_release(s);
}

/* --- The links of others --- */

static void rows_take(struct reach *found, int32_t node_id, const struct cluster_status_response *r)
{
    FOR_EACH (row, r->cuts, MIN(r->cuts_count, 2 * QUORUM_MEMBERS_MAX)) {
        struct reach_cut cut = {node_id, row->peer, row->controller_port, ""};
        snprintf(cut.error, sizeof(cut.error), SLICE_FMT, SLICE_ARG(row->error));
        vec_push(&found->cuts, cut);
    }
    FOR_EACH (b, r->backlogs, r->backlogs_count) {
        struct reach_backlog backlog = {b->topic_id, b->partition, b->node,
                                        MIN(MAX(b->bytes, 0), BACKLOG_BYTES_MAX), b->behind_ms};
        vec_push(&found->backlogs, backlog);
    }
}

static void told(void *arg, int err, const void *response)
{
    struct reach_call *call = arg;
    const struct cluster_status_response *r = response;
    struct reach *found = &call->survey->found;
    struct reach_node node = {.node_id = call->node_id, .answer = REACH_SILENT};
    const char *error = error_of(call, err, r);
    if (error != nullptr) {
        snprintf(node.error, sizeof(node.error), "%s", error);
    } else {
        node.answer = REACH_TRIED;
        rows_take(found, call->node_id, r);
    }
    vec_push(&found->nodes, node);
    call_free(call);
}

static void node_ask(struct reach_survey *s, int32_t id, int32_t *nodes, int count)
{
    thread_assert(&NET);
    if (id == s->q.self) {
        vec_push(&s->found.nodes, ((struct reach_node){.node_id = id, .answer = REACH_TRIED}));
        links_try(s, nodes, count);
        return;
    }
    struct cluster_status_request in = {
        .restart_of = -1, .tries = true, .try_nodes = nodes, .try_nodes_count = count};
    bool controller_port = one_votes(s, id) || !both_are_brokers(s, id);
    peers_call(s->q.peers, s->q.thread, s->img,
               &(struct peers_call){id, controller_port ? PEERS_CONTROLLER : PEERS_AS_NODE,
                                    API_CLUSTER_STATUS, &in, s->ask_ms, told,
                                    .arg = call_new(s, id, controller_port)});
}

/* The metadata does not say whether a node that only votes is up, so it counts as up. */
static int nodes_up(const struct reach_survey *s, int32_t except, int32_t *out, int max)
{
    int count = 0;
    FOR_EACH (b, s->img->brokers, s->img->brokers_count)
        if (count < max && (*b)->node_id != except && image_broker_here(s->img, (*b)->node_id))
            out[count++] = (*b)->node_id;
    struct quorum_member *members = mem_alloc(sizeof(*members) * QUORUM_MEMBERS_MAX);
    int members_count = quorum_members(s->q.quorum, members, QUORUM_MEMBERS_MAX);
    FOR_EACH (m, members, members_count) {
        bool has_left = !m->voter && drain_is_wanted(s->img, m->node_id);
        if (count < max && m->node_id != except && node_only_votes(s->img, m->node_id) && !has_left)
            out[count++] = m->node_id;
    }
    free(members);
    return count;
}

void reach_survey_all(const struct reach_question *q, struct replicas *own)
{
    struct reach_survey *s = survey_new(q);
    int32_t nodes[QUORUM_MEMBERS_MAX];
    int count = nodes_up(s, -1, nodes, QUORUM_MEMBERS_MAX);
    backlogs_add(&s->found, own, s->img);
    FOR_EACH (id, nodes, count)
        node_ask(s, *id, nodes, count);
    survey_release(s);
}

/* A fenced broker may still vote. Usually it is dead, and not worth a wait. */
static void voters_ask(struct reach_survey *s)
{
    int reached = 0;
    s->needs_majority = false;
    FOR_EACH (id, s->status.voters, s->status.voters_count)
        reached += !reach_is_silent(&s->found, *id);
    if (reached > s->status.voters_count / 2)
        return;
    FOR_EACH (id, s->status.voters, s->status.voters_count)
        if (reach_find(&s->found, *id) == nullptr)
            node_ask(s, *id, nullptr, 0);
}

void reach_roll_call(const struct reach_question *q)
{
    struct reach_survey *s = survey_new(q);
    int32_t nodes[QUORUM_MEMBERS_MAX + QUORUM_VOTERS_MAX] = {q->self};
    int count = 1 + nodes_up(s, q->self, nodes + 1, QUORUM_MEMBERS_MAX - 1);
    int32_t leader = s->status.leader_id;
    FOR_EACH (id, s->status.voters, s->status.voters_count)
        if ((leader < 0 || leader == *id) && !ids_contain(nodes, count, *id))
            nodes[count++] = *id;
    s->ask_ms = ROLL_MS;
    s->needs_majority = true;
    FOR_EACH (id, nodes, count)
        node_ask(s, *id, nullptr, 0);
    survey_release(s);
}

void reach_survey_own(const struct reach_question *q)
{
    struct reach_survey *s = survey_new(q);
    int32_t nodes[QUORUM_MEMBERS_MAX] = {q->self};
    int count = 1 + nodes_up(s, q->self, nodes + 1, QUORUM_MEMBERS_MAX - 1);
    for (int i = 0; i < count; i++)
        node_ask(s, nodes[i], nodes, i <= WITNESSES ? count : 1 + WITNESSES);
    survey_release(s);
}
