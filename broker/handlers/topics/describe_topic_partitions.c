/*
 * DescribeTopicPartitions (KIP-966): topics in the order of their names. The number of partitions
 * in an answer is limited. The cursor says where the next request continues.
 */
#include <stdlib.h>

#include "broker/core/requests/access.h"
#include "broker/core/requests/dead_end.h"
#include "broker/core/requests/request.h"
#include "coord/image/topic_name.h"
#include "proto/base/order.h"

struct walk {
    struct request *req;
    struct describe_topic_partitions_response *out;
    int32_t left; /* the number of partitions that still fit in the answer */
    bool full;
};

static void partition_fill(struct request *req, const struct image_partition *p, int32_t index,
                           struct describe_topic_partitions_partition *o)
{
    o->partition_index = index;
    o->leader_id = p->leader;
    o->leader_epoch = p->leader_epoch;
    o->replica_nodes = p->replicas;
    o->replica_nodes_count = p->replicas_count;
    o->isr_nodes = p->isr;
    o->isr_nodes_count = p->isr_count;
    o->eligible_leader_replicas = p->elr;
    o->eligible_leader_replicas_count = p->elr_count;
    /* As in KIP-966, these are the members that may have lost records. */
    o->last_known_elr = p->unsure;
    o->last_known_elr_count = p->unsure_count;
    if (p->last_known_leader >= 0) { /* at lower levels, as in Apache Kafka */
        o->last_known_elr = (int32_t *)&p->last_known_leader;
        o->last_known_elr_count = 1;
    }
    o->offline_replicas = request_offline_replicas(req, p, &o->offline_replicas_count);
    if (p->leader < 0)
        o->error_code = ERR_LEADER_NOT_AVAILABLE;
}

static void stop_at(struct walk *w, struct slice topic, int32_t partition)
{
    w->full = true;
    w->out->next_cursor = arena_need(&w->req->arena, sizeof(*w->out->next_cursor));
    w->out->next_cursor->topic_name = topic;
    w->out->next_cursor->partition_index = partition;
}

static void topic_fill(struct walk *w, const struct image_topic *t, int32_t first)
{
    thread_assert(&NET);
    int32_t count = MIN(t->partitions_count - first, w->left);
    if (count <= 0 && first < t->partitions_count) {
        stop_at(w, t->name, first);
        return;
    }
    struct describe_topic_partitions_topic_result *o = &w->out->topics[w->out->topics_count++];
    o->name = t->name;
    o->topic_id = t->id;
    o->is_internal = topic_name_is_internal(t->name);
    o->topic_authorized_operations = access_operations(w->req, ACL_TOPIC, t->name);
    count = MAX(count, 0);
    o->partitions = describe_topic_partitions_partition_array(&w->req->arena, count);
    o->partitions_count = count;
    for (int32_t i = 0; i < count; i++)
        partition_fill(w->req, &t->partitions[first + i], first + i, &o->partitions[i]);
    w->left -= count;
    if (first + count < t->partitions_count)
        stop_at(w, t->name, first + count);
}

ORDER_BY_VALUE(compare_names, struct slice)

/* Returns the requested names, or all names, sorted and without duplicates. */
static struct slice *names_of(struct request *req, int32_t *count)
{
    const struct describe_topic_partitions_request *in = req->in;
    bool all = in->topics_count <= 0;
    int32_t most = all ? req->image->topics_count : in->topics_count;
    struct slice *names = arena_need(&req->arena, sizeof(*names) * (size_t)most);
    for (int32_t i = 0; i < most; i++)
        names[i] = all ? req->image->topics[i]->name : in->topics[i].name;
    if (!all)
        qsort(names, (size_t)most, sizeof(*names), compare_names);
    *count = 0;
    for (int32_t i = 0; i < most; i++)
        if (*count == 0 || !slice_equal(names[i], names[*count - 1]))
            names[(*count)++] = names[i];
    return names;
}

static void one_fill(struct walk *w, struct slice name)
{
    thread_assert(&NET);
    const struct describe_topic_partitions_request *in = w->req->in;
    int order = in->cursor ? slice_compare(name, in->cursor->topic_name) : 1;
    if (order < 0)
        return;
    const struct image_topic *t = image_find_topic(w->req->image, name);
    enum error_code err = ERR_NONE;
    if (in->topics_count > 0)
        err = access_check(w->req, ACL_TOPIC, name, ACL_DESCRIBE);
    else if (!access_shows(w->req, ACL_TOPIC, name, ACL_DESCRIBE))
        return;
    if (t != nullptr && err == ERR_NONE) {
        topic_fill(w, t, order == 0 ? MIN(in->cursor->partition_index, t->partitions_count) : 0);
        return;
    }
    struct describe_topic_partitions_topic_result *o = &w->out->topics[w->out->topics_count++];
    o->name = name;
    if (err == ERR_NONE && !topic_name_valid(name))
        err = ERR_INVALID_TOPIC_EXCEPTION;
    if (err == ERR_NONE)
        err =
            dead_end_sends_away(w->req) ? ERR_LEADER_NOT_AVAILABLE : ERR_UNKNOWN_TOPIC_OR_PARTITION;
    o->error_code = (int16_t)err;
}

/* Returns true if there is no cursor, or if it points into the requested topics. */
static bool cursor_valid(const struct describe_topic_partitions_request *in)
{
    if (in->cursor == nullptr)
        return true;
    bool named = in->topics_count <= 0;
    for (int i = 0; i < in->topics_count; i++)
        named = named || slice_equal(in->topics[i].name, in->cursor->topic_name);
    return named && in->cursor->partition_index >= 0;
}

/* Every topic gets the error, because the answer has no error for the whole request. */
static void refuse_all(const struct describe_topic_partitions_request *in,
                       struct describe_topic_partitions_response *out, struct request *req)
{
    out->topics = describe_topic_partitions_topic_result_array(&req->arena, in->topics_count);
    out->topics_count = in->topics_count;
    for (int i = 0; i < in->topics_count; i++) {
        out->topics[i].name = in->topics[i].name;
        out->topics[i].error_code = ERR_INVALID_REQUEST;
    }
}

HANDLER(describe_topic_partitions)
{
    thread_assert(&NET);
    if (req->image == nullptr) {
        request_reply(req);
        return;
    }
    if (!cursor_valid(in)) {
        refuse_all(in, out, req);
        request_reply(req);
        return;
    }
    int32_t count, most = (int32_t)config_number(req->parts->config, CONFIG_REQUEST_PARTITIONS_MAX);
    struct slice *names = names_of(req, &count);
    struct walk w = {
        .req = req, .out = out, .left = MAX(MIN(in->response_partition_limit, most), 1)};
    out->topics = describe_topic_partitions_topic_result_array(&req->arena, count);
    for (int32_t i = 0; i < count && !w.full; i++)
        one_fill(&w, names[i]);
    request_reply(req);
}
