/* Sets and removes the settings that throttle moves, as kafka-reassign-partitions does. */
#include "cli/admin/move.h"
#include "cli/commands.h"
#include "proto/base/ids.h"

enum { OF_TOPIC = 2, OF_BROKER = 4 };
enum { SET = 0, DELETE = 1, APPEND = 2 };

static const char *const LISTS[] = {"leader.replication.throttled.replicas",
                                    "follower.replication.throttled.replicas"};
static const char *const RATES[] = {"leader.replication.throttled.rate",
                                    "follower.replication.throttled.rate"};

/* Changes the leaders' and the followers' setting. An empty value leaves its setting alone. */
static int change(struct cluster *c, int8_t kind, struct slice name, int8_t operation,
                  const struct slice values[2], bool dry)
{
    struct incremental_alter_configs_config configs[2];
    struct incremental_alter_configs_resource resource = {
        .resource_type = kind, .resource_name = name, .configs = configs};
    for (int i = 0; i < 2; i++)
        if (operation == DELETE || values[i].size > 0)
            configs[resource.configs_count++] = (struct incremental_alter_configs_config){
                .name = slice_from_text(kind == OF_TOPIC ? LISTS[i] : RATES[i]),
                .config_operation = operation,
                .value = operation == DELETE ? SLICE_NULL : values[i]};
    return config_alter(c, &resource, dry);
}

/* Brokers that are down are skipped. */
static int rates_change(struct cluster *c, int8_t operation, struct slice rate, bool dry)
{
    const struct slice values[2] = {rate, rate};
    struct describe_cluster_request in;
    struct describe_cluster_response up;
    describe_cluster_request_init(&in);
    int status = cluster_ask(c, nullptr, API_DESCRIBE_CLUSTER, 0, &in, &up);
    for (int32_t i = 0; status == STATUS_DONE && i < up.brokers_count; i++)
        status = change(c, OF_BROKER, arena_printf(&c->arena, "%d", up.brokers[i].broker_id),
                        operation, values, dry);
    return status;
}

/* The present replicas are throttled as leaders, the new ones as followers. */
static int topic_throttle(struct cluster *c, const struct move_plan *plan, size_t at, size_t count,
                          bool dry)
{
    struct buffer leaders = {0}, followers = {0};
    for (size_t i = at; i < at + count; i++) {
        const struct metadata_partition *p = plan->chosen.items[i].p;
        FOR_EACH (id, p->replica_nodes, p->replica_nodes_count)
            buffer_printf(&leaders, "%s%d:%d", leaders.size > 0 ? "," : "", p->partition_index,
                          *id);
        FOR_EACH (id, plan->targets[i].replicas, plan->targets[i].count)
            if (!ids_contain(p->replica_nodes, p->replica_nodes_count, *id))
                buffer_printf(&followers, "%s%d:%d", followers.size > 0 ? "," : "",
                              p->partition_index, *id);
    }
    const struct slice values[2] = {buffer_slice(&leaders), buffer_slice(&followers)};
    struct slice topic = plan->chosen.items[at].topic;
    int status = MAX(leaders.size, followers.size) > INT16_MAX
                     ? say(STATUS_USAGE,
                           "topic " SLICE_FMT " has too many partitions for one throttled move",
                           SLICE_ARG(topic))
                     : change(c, OF_TOPIC, topic, APPEND, values, dry);
    buffer_deinit(&leaders);
    buffer_deinit(&followers);
    return status;
}

int throttle_set(struct cluster *c, const struct move_plan *plan, int64_t bytes_per_s, bool dry)
{
    int status = STATUS_DONE;
    for (size_t at = 0, run; status == STATUS_DONE && at < plan->chosen.count; at += run) {
        run = (size_t)chosen_run(&plan->chosen, at);
        status = topic_throttle(c, plan, at, run, dry);
    }
    if (status != STATUS_DONE)
        return status;
    return rates_change(c, SET, arena_printf(&c->arena, "%lld", (long long)bytes_per_s), dry);
}

static int lists_ask(struct cluster *c, struct describe_configs_response *out)
{
    struct slice keys[] = {slice_from_text(LISTS[0]), slice_from_text(LISTS[1])};
    struct metadata_response m;
    int status = cluster_metadata(c, nullptr, -1, &m);
    if (status != STATUS_DONE)
        return status;
    struct describe_configs_request in = {
        .resources = describe_configs_resource_array(&c->arena, m.topics_count),
        .resources_count = m.topics_count};
    for (int32_t i = 0; i < m.topics_count; i++)
        in.resources[i] = (struct describe_configs_resource){.resource_type = OF_TOPIC,
                                                             .resource_name = m.topics[i].name,
                                                             .configuration_keys = keys,
                                                             .configuration_keys_count = 2};
    return cluster_ask(c, nullptr, API_DESCRIBE_CONFIGS, INT16_MAX, &in, out);
}

int throttle_remove(struct cluster *c)
{
    struct describe_configs_response out;
    bool found = false, lasting = false;
    int status = lists_ask(c, &out);
    for (int32_t i = 0; status == STATUS_DONE && i < out.results_count; i++) {
        const struct describe_configs_result *topic = &out.results[i];
        bool listed = false, all = false;
        FOR_EACH (it, topic->configs, topic->configs_count) {
            listed = listed || it->value.size > 0;
            all = all || slice_equals_text(it->value, "*");
        }
        lasting = lasting || all;
        found = found || (listed && !all);
        if (listed && !all)
            status = change(c, OF_TOPIC, topic->resource_name, DELETE, nullptr, false);
    }
    if (status == STATUS_DONE && found && !lasting)
        status = rates_change(c, DELETE, SLICE_NULL, false);
    if (status == STATUS_DONE && found && !c->json)
        puts("removed the throttle");
    return status;
}
