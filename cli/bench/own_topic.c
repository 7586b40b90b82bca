/* The name is random. So a topic with that name is ours, even if its creation got no answer. */
#include "cli/bench/own_topic.h"

#include <inttypes.h>

#include "cli/commands.h"
#include "coord/image/acl.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"

constexpr int TIMEOUT_MS = 30000;
constexpr int ASK_MS = 10000;
constexpr int AGAIN_MS = 250;
constexpr int RESOURCE_BROKER = 4;
constexpr int32_t NOT_TOLD = INT32_MIN;
/* Version 6 has another form. */
constexpr int DELETE_VERSION = 5;

int64_t own_topic_room(struct cluster *c)
{
    struct describe_log_dirs_request in = {0};
    struct describe_log_dirs_response out;
    int64_t least = -1;
    FOR_EACH (node, c->nodes.items, c->nodes.count) {
        if (node->channel == nullptr ||
            channel_version(node->channel, API_DESCRIBE_LOG_DIRS, INT16_MAX) < 4 ||
            cluster_ask(c, node->channel, API_DESCRIBE_LOG_DIRS, INT16_MAX, &in, &out) != 0)
            continue;
        FOR_EACH (dir, out.results, out.results_count)
            if (dir->error_code == ERR_NONE && dir->usable_bytes >= 0)
                least = least < 0 ? dir->usable_bytes : MIN(least, dir->usable_bytes);
    }
    return least;
}

/* --- creating --- */

static void config_default(struct create_topics_topic *topic, const char *name, const char *value)
{
    FOR_EACH (it, topic->configs, topic->configs_count)
        if (slice_equals_text(it->name, name))
            return;
    topic->configs[topic->configs_count++] =
        (struct create_topics_config){slice_from_text(name), slice_from_text(value)};
}

static int create(struct own_topic *t, struct cluster *c, bool dry)
{
    struct create_topics_request in = {
        .topics = &t->wanted, .topics_count = 1, .timeout_ms = TIMEOUT_MS, .validate_only = dry};
    struct create_topics_response out;
    t->may_exist = !dry;
    int status = cluster_ask(c, nullptr, API_CREATE_TOPICS, INT16_MAX, &in, &out);
    if (status != STATUS_DONE)
        return status;
    if (out.topics_count != 1)
        return say(STATUS_REFUSED, "cannot read the broker's answer");
    if (out.topics->error_code == ERR_NONE)
        return STATUS_DONE;
    t->may_exist = !dry && error_is_retriable(out.topics->error_code);
    return say_refused(out.topics->error_code, out.topics->error_message, "topic " SLICE_FMT,
                       SLICE_ARG(t->wanted.name));
}

static bool deletion_is_off(struct cluster *c)
{
    const struct describe_configs_config *found;
    struct slice broker = arena_printf(&c->arena, "%d", c->nodes.items[0].id);
    return config_peek(c, RESOURCE_BROKER, broker, SLICE("delete.topic.enable"), &found) &&
           found != nullptr && slice_equal_any_case(found->value, SLICE("false"));
}

int own_topic_prepare(struct own_topic *t, struct cluster *c, const struct args *a,
                      const struct plan *p)
{
    const char *prefix = arg(a, "prefix") != nullptr ? arg(a, "prefix") : "millrace-bench-";
    uint64_t chance;
    rng_system_bytes(&chance, sizeof(chance));
    t->wanted = (struct create_topics_topic){
        .name = arena_printf(&c->arena, "%s%016" PRIx64, prefix, chance),
        .num_partitions = (int32_t)p->partitions,
        .replication_factor = (int16_t)p->replicas};
    int status = topic_configs_read(c, a, 2, &t->wanted);
    if (status != STATUS_DONE)
        return status;
    /* If the command is killed, at least the records go away. */
    config_default(&t->wanted, "cleanup.policy", "delete");
    config_default(&t->wanted, "retention.ms", "3600000");
    if (deletion_is_off(c))
        return say(STATUS_REFUSED, "the cluster has delete.topic.enable=false, so the topic for "
                                   "the measurement could not be removed");
    return create(t, c, true);
}

/* Waits until the first broker knows the topic. Only then does it tell what the user may do. */
static int rights_check(struct own_topic *t, struct cluster *c)
{
    struct metadata_topic name = {.name = t->wanted.name};
    struct metadata_request in = {
        .topics = &name, .topics_count = 1, .include_topic_authorized_operations = true};
    struct metadata_response m;
    int status = cluster_topic_await(c, &in, TIMEOUT_MS, &m);
    if (status != STATUS_DONE)
        return status;
    int32_t allowed = m.topics->topic_authorized_operations;
    if (allowed != NOT_TOLD && (allowed & 1 << ACL_DELETE) == 0)
        return say(STATUS_DENIED, "this user may not delete the topic, so nothing is written");
    return STATUS_DONE;
}

int own_topic_create(struct own_topic *t, struct cluster *c)
{
    int status = create(t, c, false);
    return status == STATUS_DONE ? rights_check(t, c) : status;
}

/* --- removing --- */

/* Nobody wants these records back. If this fails, the cluster purges them later. */
static void purge(struct own_topic *t, struct cluster *c, struct channel *channel)
{
    struct alter_deleted_topic_request in = {
        .topic = t->wanted.name, .new_name = SLICE(""), .purges = true};
    struct alter_deleted_topic_response out;
    if (channel_version(channel, API_ALTER_DELETED_TOPIC, 0) == 0)
        (void)!channel_ask(channel, API_ALTER_DELETED_TOPIC, 0, &in, &c->arena, &out, ASK_MS);
}

/* Asks on a new connection. The old ones may have timed out, or may wait for an answer. */
static int16_t remove_at(struct own_topic *t, struct cluster *c, struct cluster_node *node)
{
    struct delete_topics_request in = {
        .topic_names = &t->wanted.name, .topic_names_count = 1, .timeout_ms = ASK_MS};
    struct delete_topics_response out;
    if (!cluster_stream(c, node))
        return ERR_NETWORK_EXCEPTION;
    int16_t version = channel_version(node->stream, API_DELETE_TOPICS, DELETE_VERSION);
    int rc = version < 0 ? 0
                         : channel_ask(node->stream, API_DELETE_TOPICS, version, &in, &c->arena,
                                       &out, ASK_MS);
    if (version >= 0 && rc == 0 && out.responses_count == 1 &&
        out.responses->error_code == ERR_NONE)
        purge(t, c, node->stream);
    cluster_stream_close(node);
    if (version < 0)
        return ERR_UNSUPPORTED_VERSION;
    return rc == 0 && out.responses_count == 1 ? out.responses->error_code : ERR_NETWORK_EXCEPTION;
}

int own_topic_remove(struct own_topic *t, struct cluster *c)
{
    int64_t deadline_ms = clock_monotonic_ms() + TIMEOUT_MS;
    for (size_t i = 0; t->may_exist; i++) {
        int16_t error = remove_at(t, c, &c->nodes.items[i % c->nodes.count]);
        if (error == ERR_NONE || error == ERR_UNKNOWN_TOPIC_OR_PARTITION)
            t->may_exist = false;
        else if (error_is_retriable(error) && clock_monotonic_ms() < deadline_ms)
            pause_ms(AGAIN_MS);
        else
            return say_refused(error,
                               arena_printf(&c->arena,
                                            "remove it with millrace topic delete " SLICE_FMT,
                                            SLICE_ARG(t->wanted.name)),
                               "the topic is left behind");
    }
    return STATUS_DONE;
}
