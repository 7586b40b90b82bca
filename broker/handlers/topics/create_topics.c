/* CreateTopics. Each topic has its own command, and one answer is sent for all. */
#include <stdlib.h>

#include "broker/core/cluster/first_topics.h"
#include "broker/core/cluster/gathering.h"
#include "broker/core/config/topic_settings.h"
#include "broker/core/requests/access.h"
#include "broker/core/requests/catch_up.h"
#include "broker/core/requests/config_change.h"
#include "broker/core/requests/dispatch.h"
#include "broker/core/requests/named.h"
#include "broker/core/requests/request.h"
#include "broker/core/requests/request_gate.h"
#include "broker/core/requests/request_quota.h"
#include "broker/core/requests/submissions.h"
#include "broker/features/offsets_topic/topic.h"
#include "broker/node.h"
#include "coord/image/topic_rules.h"
#include "coord/metadata/command.h"
#include "coord/metadata/metadata.h"
#include "proto/base/clock.h"
#include "proto/base/order.h"
#include "proto/base/rng.h"

constexpr int STRICT_VERSION = 6; /* the first version with THROTTLING_QUOTA_EXCEEDED (KIP-599) */
constexpr int BROKERS_LOOK_MS = 20;

/* Fills in all settings of the new topic and where each comes from (KIP-525). A client that may not
 * see them does not get the numbers of partitions and replicas either, as in Kafka. */
static void configs_fill(struct request *req, const struct image *img, const struct image_topic *t,
                         struct create_topics_topic_result *o)
{
    thread_assert(&NET);
    struct config_node node = topic_config_node(&req->node->config);
    o->topic_config_error_code =
        (int16_t)access_check(req, ACL_TOPIC, t->name, ACL_DESCRIBE_CONFIGS);
    if (o->topic_config_error_code != ERR_NONE) {
        o->configs_count = 0;
        o->num_partitions = o->replication_factor = -1;
        return;
    }
    o->configs = create_topics_config_result_array(&req->arena, topic_configs_count);
    o->configs_count = 0;
    for (int i = 0; i < topic_configs_count; i++) {
        struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX];
        if (!topic_config_is_shown(&topic_configs[i], t))
            continue;
        struct create_topics_config_result *shown = &o->configs[o->configs_count++];
        topic_config_layers(img, t, &topic_configs[i], &node, layers);
        shown->name = slice_from_text(topic_configs[i].name);
        shown->value = arena_copy(&req->arena, layers[0].value);
        shown->config_source = (int8_t)layers[0].source;
    }
}

ORDER_BY(compare_configs, struct image_config, name)

/* The same with validate_only, when the topic does not exist. */
static void configs_fill_tried(struct request *req, const struct create_topic *c,
                               struct create_topics_topic_result *o)
{
    size_t size = sizeof(*c->configs) * (size_t)c->configs_count;
    struct image_topic tried = {.name = c->name,
                                .configs = arena_need(&req->arena, size),
                                .configs_count = c->configs_count};
    if (size > 0) {
        memcpy(tried.configs, c->configs, size);
        qsort(tried.configs, (size_t)c->configs_count, sizeof(*c->configs), compare_configs);
    }
    configs_fill(req, req->image, &tried, o);
}

static void finish(struct request *req)
{
    thread_assert(&NET);
    struct create_topics_response *out = req->out;
    struct image *newest = quorum_image(req->node->quorum);
    for (int i = 0; i < out->topics_count && newest != nullptr; i++) {
        struct create_topics_topic_result *o = &out->topics[i];
        const struct image_topic *t =
            o->error_code == ERR_NONE ? image_find_topic(newest, o->name) : nullptr;
        if (t == nullptr)
            continue;
        o->topic_id = t->id;
        o->num_partitions = t->partitions_count;
        o->replication_factor = (int16_t)t->partitions[0].replicas_count;
        configs_fill(req, newest, t, o);
    }
    image_unref(newest);
    request_reply(req);
}

static void command_fill(struct request *req, const struct create_topics_topic *in,
                         struct create_topic *c)
{
    *c = (struct create_topic){.name = in->name,
                               .topic_id = rng_system_uuid(),
                               .partitions = in->num_partitions,
                               .replication_factor = in->replication_factor};
    c->assignments =
        arena_need(&req->arena, sizeof(*c->assignments) * (size_t)MAX(in->assignments_count, 0));
    c->assignments_count = MAX(in->assignments_count, 0);
    for (int i = 0; i < c->assignments_count; i++)
        c->assignments[i] = (struct command_assignment){in->assignments[i].partition_index,
                                                        in->assignments[i].broker_ids,
                                                        in->assignments[i].broker_ids_count};
    c->configs = arena_need(&req->arena, sizeof(*c->configs) * (size_t)MAX(in->configs_count, 0));
    c->configs_count = MAX(in->configs_count, 0);
    for (int i = 0; i < c->configs_count; i++)
        c->configs[i] =
            (struct image_config){in->configs[i].name, config_value_trim(in->configs[i].value)};
    if (c->assignments_count == 0)
        first_topic_defaults(&req->node->config, gathering_takers(req->image), c,
                             arena_need(&req->arena, sizeof(*c->configs)));
    if (offsets_topic_is_meant(c->name))
        offsets_topic_prepare(c, &req->arena);
}

/* Answers a topic that needs no command. Returns false if the command has to be submitted. The
 * settings are checked only here. Nodes of an older version apply the command without a check. */
static bool settle_early(struct request *req, const struct map *named, const struct create_topic *c,
                         struct create_topics_topic_result *o)
{
    thread_assert(&NET);
    const struct create_topics_request *in = req->in;
    if (named_twice(named, c->name)) {
        o->error_code = ERR_INVALID_REQUEST;
        o->error_message = SLICE("the topic is named twice in the request");
        return true;
    }
    o->error_code =
        (int16_t)topic_allows(topic_kind_of_name(c->name), TOPIC_CREATE, &o->error_message);
    if (o->error_code != ERR_NONE)
        return true;
    struct reason reason = {};
    o->error_code = (int16_t)metadata_check_create_topic(req->image, c, &reason);
    if (o->error_code == ERR_NONE)
        o->error_code =
            (int16_t)subsystems_check_create(req->parts->services, req->image, c, &reason);
    if (o->error_code == ERR_NONE)
        o->error_code = (int16_t)request_count_partitions(req, STRICT_VERSION,
                                                          MAX(c->partitions, c->assignments_count));
    if (o->error_code == ERR_NONE && !in->validate_only)
        return false;
    if (o->error_code != ERR_NONE) {
        o->error_message = o->error_code == ERR_THROTTLING_QUOTA_EXCEEDED
                               ? QUOTA_EXCEEDED
                               : arena_text(&req->arena, reason.text);
        return true;
    }
    bool assigned = c->assignments_count > 0;
    o->topic_id = c->topic_id;
    o->num_partitions = assigned ? c->assignments_count : c->partitions;
    o->replication_factor =
        assigned ? (int16_t)c->assignments[0].broker_ids_count : c->replication_factor;
    configs_fill_tried(req, c, o);
    return true;
}

/* Topics that the client may not create are refused in any case. */
static bool any_exists(struct request *req, const struct create_topics_request *in)
{
    thread_assert(&NET);
    FOR_EACH (t, in->topics, in->topics_count)
        if (req->image != nullptr && image_find_topic(req->image, t->name) != nullptr &&
            access_check_topic(req, t->name, ACL_CREATE) == ERR_NONE)
            return true;
    return false;
}

/* Clients take INVALID_REPLICATION_FACTOR for final. So a request waits for brokers that are late,
 * but leaves the client the time to read the refusal. */
static bool awaits_brokers(const struct request *req, const struct create_topics_request *in)
{
    if (clock_monotonic_us() - req->start_us >= (int64_t)in->timeout_ms * 900)
        return false;
    FOR_EACH (t, in->topics, in->topics_count) {
        struct create_topic c = {.name = t->name, .replication_factor = t->replication_factor};
        struct image_config policy;
        first_topic_defaults(&req->node->config, request_gate_brokers_expected(req), &c, &policy);
        int replicas =
            t->assignments_count > 0 ? t->assignments[0].broker_ids_count : c.replication_factor;
        if (request_gate_awaits_brokers(req, replicas))
            return true;
    }
    return false;
}

static void brokers_look(struct request *req)
{
    image_unref(req->image);
    req->image = quorum_image(req->node->quorum);
    handler_run(req);
}

HANDLER(create_topics)
{
    thread_assert(&NET);
    if (awaits_brokers(req, in)) {
        request_when_any(req, BROKERS_LOOK_MS, brokers_look);
        return;
    }
    if (any_exists(req, in) && request_catch_up(req))
        return;
    struct submissions *all = submissions_new(req, in->timeout_ms, finish);
    out->topics = create_topics_topic_result_array(&req->arena, in->topics_count);
    out->topics_count = in->topics_count;
    struct map named = {0};
    FOR_EACH (t, in->topics, in->topics_count)
        named_note(&named, t->name);
    for (int i = 0; i < in->topics_count; i++) {
        struct create_topics_topic_result *o = &out->topics[i];
        struct create_topic c;
        o->name = in->topics[i].name;
        o->num_partitions = -1;
        o->replication_factor = -1;
        o->error_code = (int16_t)access_check_topic(req, o->name, ACL_CREATE);
        if (o->error_code != ERR_NONE) {
            o->error_message = SLICE("The client may not create this topic");
            continue;
        }
        if (req->image == nullptr) {
            o->error_code = ERR_NOT_CONTROLLER;
            continue;
        }
        command_fill(req, &in->topics[i], &c);
        if (settle_early(req, &named, &c, o))
            continue;
        submissions_add(req, all, COMMAND(create_topic, &c), &o->error_code, &o->error_message);
    }
    map_deinit(&named);
    submissions_end(req, all);
}
