/*
 * Fences topics at the source, so that a forgotten producer gets an error there. Kafka has no state
 * for that. But it refuses every batch, and every marker too, if max.message.bytes is 0. The old
 * value is in the ledger first, so that any controller can undo it.
 */
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/ledger.h"
#include "broker/features/mirror/promotion/promote.h"
#include "coord/image/topic_config.h"

#define SETTING SLICE("max.message.bytes")
constexpr int RESOURCE_TOPIC = 2;

static struct incremental_alter_configs_resource resource_of(struct mirror_task *task,
                                                             struct slice topic, struct slice value)
{
    struct incremental_alter_configs_config *config =
        incremental_alter_configs_config_array(&task->arena, 1);
    *config = (struct incremental_alter_configs_config){
        SETTING, value.size > 0 ? CONFIG_SET : CONFIG_DELETE, value.size > 0 ? value : SLICE_NULL};
    return (struct incremental_alter_configs_resource){RESOURCE_TOPIC, topic, config, 1};
}

static bool alter(struct mirror_task *task, const struct incremental_alter_configs_request *in)
{
    const struct incremental_alter_configs_response *out =
        task_ask(task, SOURCE_ANY, API_INCREMENTAL_ALTER_CONFIGS, in);
    if (out == nullptr || out->responses_count != in->resources_count)
        return false;
    FOR_EACH (r, out->responses, out->responses_count)
        if (r->error_code != ERR_NONE && r->error_code != ERR_UNKNOWN_TOPIC_OR_PARTITION)
            return task_denied(task, r->error_code,
                               (const char *)arena_printf(&task->arena,
                                                          "a change of topic " SLICE_FMT,
                                                          SLICE_ARG(r->resource_name))
                                   .data,
                               "ALTER_CONFIGS on it, for --fence");
    return true;
}

static struct slice own_value(const struct describe_configs_result *source)
{
    FOR_EACH (it, source->configs, source->configs_count)
        if (slice_equal(it->name, SETTING) && it->config_source == CONFIG_SOURCE_TOPIC &&
            it->value.size > 0)
            return it->value;
    return SLICE("");
}

bool fence_set(struct mirror_task *task, const struct image_topic **topics, int32_t count)
{
    struct slice *names = TASK_ARRAY(task, struct slice, count);
    struct incremental_alter_configs_request in = {
        incremental_alter_configs_resource_array(&task->arena, count), count,
        .validate_only = true};
    for (int32_t i = 0; i < count; i++) {
        names[i] = topics[i]->name;
        in.resources[i] = resource_of(task, names[i], SLICE("0"));
    }
    if (!alter(task, &in))
        return false;
    const struct describe_configs_result **sources = settings_ask(task, names, count);
    for (int32_t i = 0; i < count; i++) {
        if (sources[i] == nullptr)
            return false;
        if (slice_is_null(ledger_get(task, LEDGER_FENCE, names[i])))
            ledger_put(task, LEDGER_FENCE, names[i], own_value(sources[i]));
    }
    in.validate_only = false;
    return task_wait(task) && alter(task, &in);
}

bool fence_lift(struct mirror_task *task, const struct image_topic **topics, int32_t count)
{
    struct incremental_alter_configs_request in = {
        .resources = incremental_alter_configs_resource_array(&task->arena, count)};
    FOR_EACH (topic, topics, count) {
        struct slice old = ledger_get(task, LEDGER_FENCE, (*topic)->name);
        if (!slice_is_null(old))
            in.resources[in.resources_count++] = resource_of(task, (*topic)->name, old);
    }
    if (in.resources_count > 0 && !alter(task, &in))
        return task_problem(task,
                            "The source still has max.message.bytes=0 for topic " SLICE_FMT ".",
                            SLICE_ARG(in.resources->resource_name));
    FOR_EACH (r, in.resources, in.resources_count)
        ledger_put(task, LEDGER_FENCE, r->resource_name, SLICE_NULL);
    return task_wait(task);
}
