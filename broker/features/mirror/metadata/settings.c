/*
 * Copies the settings that are in effect at the source, also those that come from its brokers'
 * defaults. Otherwise this cluster's 7 days would delete the source's year.
 */
#include "broker/features/validation/settings.h"
#include "broker/core/config/topic_settings.h"
#include "broker/features/mirror/metadata/copy.h"
#include "coord/image/image_schemas.h"

constexpr int TOPICS_AT_ONCE = 200;
constexpr int RESOURCE_TOPIC = 2;

/* Beginnings of the settings that belong to a cluster, and not to a topic's records. Those of the
 * tier have rules of their own: tier_settings.c. */
static const char *const OWN[] = {"min.insync.replicas",    "leader.replication.",
                                  "follower.replication.",  "remote.",
                                  "local.retention.",       "write.caching",
                                  "message.format.version", "message.downconversion.enable"};
/* These decide which records stay. They are set even if they are this node's default, because
 * another node may have other defaults. */
static const char *const PINNED[] = {"cleanup.policy", "retention.", "delete.retention.ms",
                                     "min.compaction.lag.ms", "message.timestamp.type"};

static bool begins_with_any(struct slice name, const char *const *list, size_t count)
{
    FOR_EACH (it, list, count)
        if (name.size >= strlen(*it) && memcmp(name.data, *it, strlen(*it)) == 0)
            return true;
    return false;
}

const struct describe_configs_result **settings_ask(struct mirror_task *task,
                                                    const struct slice *names, int32_t count)
{
    const struct describe_configs_result **all =
        TASK_ARRAY(task, const struct describe_configs_result *, count);
    for (int32_t from = 0; from < count; from += TOPICS_AT_ONCE) {
        struct describe_configs_request in = {.resources_count = MIN(count - from, TOPICS_AT_ONCE)};
        in.resources = describe_configs_resource_array(&task->arena, in.resources_count);
        for (int32_t i = 0; i < in.resources_count; i++)
            in.resources[i] = (struct describe_configs_resource){RESOURCE_TOPIC, names[from + i],
                                                                 .configuration_keys_count = -1};
        const struct describe_configs_response *out =
            task_ask(task, SOURCE_ANY, API_DESCRIBE_CONFIGS, &in);
        if (out == nullptr)
            break;
        FOR_EACH (r, out->results, out->results_count) {
            for (int32_t i = from; r->error_code == ERR_NONE && i < from + in.resources_count; i++)
                all[i] = slice_equal(names[i], r->resource_name) ? r : all[i];
            if (r->error_code != ERR_NONE && r->error_code != ERR_UNKNOWN_TOPIC_OR_PARTITION)
                task_denied(task, r->error_code,
                            (const char *)arena_printf(&task->arena,
                                                       "the settings of topic " SLICE_FMT,
                                                       SLICE_ARG(r->resource_name))
                                .data,
                            "DESCRIBE_CONFIGS on it");
        }
    }
    return all;
}

static bool has(const struct describe_configs_result *source, const char *name)
{
    FOR_EACH (it, source->configs, source->configs_count)
        if (slice_equals_text(it->name, name))
            return true;
    return false;
}

static bool is_wanted(struct mirror_task *task, const struct image_topic *topic,
                      struct slice topic_name, const struct describe_configs_config *it)
{
    const struct topic_config *config = topic_config_find(it->name);
    struct config_node node = topic_config_node(task->parts->config);
    struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX];
    bool is_fence =
        slice_equals_text(it->name, "max.message.bytes") && slice_equals_text(it->value, "0");
    if (slice_is_null(it->value) || is_fence || begins_with_any(it->name, OWN, ARRAY_COUNT(OWN)))
        return false;
    if (config == nullptr || !topic_config_allows(config, it->value)) {
        if (config != nullptr || it->config_source != CONFIG_SOURCE_DEFAULT)
            task_note(task,
                      "Topic " SLICE_FMT " has " SLICE_FMT "=" SLICE_FMT
                      ", which does not exist here.",
                      SLICE_ARG(topic_name), SLICE_ARG(it->name), SLICE_ARG(it->value));
        return false;
    }
    /* After the promotion, the topic would refuse every record. */
    if (validation_is_switch(it->name, it->value) &&
        schemas_contexts(task->img, nullptr) == nullptr) {
        task_note(task,
                  "Topic " SLICE_FMT " has " SLICE_FMT
                  "=true, which is not copied while the registry here has no schemas.",
                  SLICE_ARG(topic_name), SLICE_ARG(it->name));
        return false;
    }
    topic_config_layers(task->img, topic, config, &node, layers);
    bool pinned = it->config_source == CONFIG_SOURCE_TOPIC ||
                  begins_with_any(it->name, PINNED, ARRAY_COUNT(PINNED));
    return !slice_equal(layers[0].value, it->value) ||
           (pinned && layers[0].source != CONFIG_SOURCE_TOPIC);
}

struct image_config *settings_wanted(struct mirror_task *task, const struct image_topic *topic,
                                     const struct describe_configs_result *source, int32_t *count)
{
    /* Before Kafka 3.6, one setting was the limit in both directions. */
    static const char *const LIMITS[] = {"message.timestamp.before.max.ms",
                                         "message.timestamp.after.max.ms"};
    struct image_config *wanted =
        TASK_ARRAY(task, struct image_config, source->configs_count * 2 + TIER_SETTINGS);
    *count = 0;
    FOR_EACH (given, source->configs, source->configs_count) {
        bool former = slice_equals_text(given->name, "message.timestamp.difference.max.ms");
        for (size_t i = 0; i < (!former ? 1 : has(source, LIMITS[0]) ? 0 : 2); i++) {
            struct describe_configs_config it = *given;
            it.name = former ? slice_from_text(LIMITS[i]) : it.name;
            if (is_wanted(task, topic, source->resource_name, &it))
                wanted[(*count)++] = (struct image_config){it.name, it.value};
        }
    }
    if (topic == nullptr)
        tier_settings_add(task, source, wanted, count);
    return wanted;
}

/* With keep.longer, the retention is this cluster's own once the topic is created. */
static void topic_follow(struct mirror_task *task, const struct image_topic *topic,
                         const struct describe_configs_result *source)
{
    bool keeps = slice_equals_text(mirror_setting(task->mirror, MIRROR_KEEP_LONGER), "true");
    int32_t count;
    struct image_config *wanted = settings_wanted(task, topic, source, &count);
    struct alter_configs c = {topic->name,
                              .ops = TASK_ARRAY(task, struct command_config_op, count)};
    tier_settings_follow(task, topic, source);
    FOR_EACH (it, wanted, count) {
        if (keeps && begins_with_any(it->name, (const char *[]){"retention."}, 1))
            continue;
        if (task->dry)
            task_problem(task,
                         "Topic " SLICE_FMT " has " SLICE_FMT "=" SLICE_FMT " only at the source.",
                         SLICE_ARG(topic->name), SLICE_ARG(it->name), SLICE_ARG(it->value));
        else
            c.ops[c.ops_count++] = (struct command_config_op){it->name, CONFIG_SET, it->value};
    }
    if (c.ops_count == 0)
        return;
    task_submit(task, COMMAND(alter_configs, &c), "change the settings of topic", topic->name);
}

bool settings_copy(struct mirror_task *task, const struct image_topic **topics, int32_t count)
{
    struct slice *names = TASK_ARRAY(task, struct slice, count);
    bool all = true;
    if (!task_copies(task, "settings"))
        return true;
    for (int32_t i = 0; i < count; i++)
        names[i] = topics[i]->name;
    const struct describe_configs_result **sources = settings_ask(task, names, count);
    const bool *same = topics_confirm(task, topics, count);
    for (int32_t i = 0; i < count; i++) {
        all = all && sources[i] != nullptr && same[i];
        if (sources[i] != nullptr && same[i])
            topic_follow(task, topics[i], sources[i]);
    }
    return task_wait(task) && all;
}
