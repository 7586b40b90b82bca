/* The settings of topics and brokers. */
#include "broker/console/routes/settings.h"

#include "broker/console/routes/routes.h"
#include "broker/core/config/broker_layers.h"
#include "broker/core/config/topic_settings.h"
#include "broker/core/requests/config_change.h"
#include "broker/self.h"

/* What the topic would have without a value of its own. */
static struct slice default_of_topic(struct call *c, const struct describe_configs_config *s)
{
    const struct topic_config *known = topic_config_find(s->name);
    struct config_node node = topic_config_node(c->parts->config);
    struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX] = {0};
    if (known != nullptr && !s->is_sensitive)
        topic_config_layers(c->img, nullptr, known, &node, layers);
    return arena_copy(&c->arena, layers[0].value);
}

/* What the broker would have if nobody had set it. */
static struct slice default_of_broker(struct call *c, const struct describe_configs_config *s)
{
    FOR_EACH (it, s->synonyms, s->synonyms_count)
        if (it->source == CONFIG_SOURCE_DEFAULT)
            return broker_value_convert(it->value, it->name, s->name, &c->arena);
    return SLICE_NULL;
}

static void setting_put(struct buffer *b, const struct describe_configs_config *s,
                        struct slice initial)
{
    static const char *const SOURCES[] = {"default", "topic", "broker", "cluster", "file"};
    json_open(b, '{');
    json_key_text(b, "name", s->name);
    json_key_text(b, "value", s->value);
    put_word(b, "source",
             SOURCES[(size_t)s->config_source < ARRAY_COUNT(SOURCES) ? s->config_source : 0]);
    json_key_text(b, "default", initial);
    put_bool(b, "sensitive", s->is_sensitive);
    put_bool(b, "read_only", s->read_only);
    json_key_text(b, "documentation", s->documentation);
    json_close(b, '}');
}

static void settings_list(struct call *c, int32_t node, int8_t type, struct slice name)
{
    bool of_topic = type == CONFIG_RESOURCE_TOPIC;
    struct describe_configs_resource resource = {
        .resource_type = type, .resource_name = name, .configuration_keys_count = -1};
    struct describe_configs_request in = {.resources = &resource,
                                          .resources_count = 1,
                                          .include_synonyms = !of_topic,
                                          .include_documentation = true};
    const struct describe_configs_response *out = ask_node(c, node, API_DESCRIBE_CONFIGS, &in);
    if (out == nullptr || !ask_has(c, out->results_count, 1) ||
        !call_check(c, out->results->error_code, out->results->error_message))
        return;
    json_open(&c->out, '{');
    put_open(&c->out, "items", '[');
    FOR_EACH (s, out->results->configs, out->results->configs_count)
        setting_put(&c->out, s, (of_topic ? default_of_topic : default_of_broker)(c, s));
    json_close(&c->out, ']');
    json_close(&c->out, '}');
}

void route_topic_settings(struct call *c)
{
    settings_list(c, c->parts->self->id, CONFIG_RESOURCE_TOPIC, argument_text(c, "topic"));
}

/* Only the broker itself knows its file. */
void route_broker_settings(struct call *c)
{
    int32_t id = argument_broker(c);
    settings_list(c, id, CONFIG_RESOURCE_BROKER, arena_printf(&c->arena, "%d", id));
}

/* --- Changes --- */

const struct json *settings_given(struct call *c)
{
    const struct json *map = argument(c, "settings");
    int count = 0;
    if (map == nullptr)
        return nullptr;
    for (const struct json *s = map->first; s != nullptr; s = s->next)
        count++;
    if (map->kind == JSON_MAP && count <= SETTINGS_MAX)
        return map->first;
    call_invalid(c, "\"settings\" has to be an object with at most %d keys.", SETTINGS_MAX);
    return nullptr;
}

static void settings_change(struct call *c, int32_t node, int8_t type, struct slice name,
                            bool dry_run)
{
    struct incremental_alter_configs_resource resource = {
        .resource_type = type,
        .resource_name = name,
        .configs = incremental_alter_configs_config_array(&c->arena, SETTINGS_MAX)};
    for (const struct json *s = settings_given(c); s != nullptr; s = s->next)
        resource.configs[resource.configs_count++] = (struct incremental_alter_configs_config){
            .name = s->key,
            .config_operation = s->kind == JSON_NULL ? CONFIG_DELETE : CONFIG_SET,
            .value = argument_scalar(c, s)};
    struct incremental_alter_configs_request in = {
        .resources = &resource, .resources_count = 1, .validate_only = dry_run};
    const struct incremental_alter_configs_response *out =
        ask_node(c, node, API_INCREMENTAL_ALTER_CONFIGS, &in);
    if (out != nullptr && ask_has(c, out->responses_count, 1))
        call_check(c, out->responses->error_code, out->responses->error_message);
}

void settings_change_topic(struct call *c, bool dry_run)
{
    settings_change(c, c->parts->self->id, CONFIG_RESOURCE_TOPIC, argument_text(c, "topic"),
                    dry_run);
}

/* Without a broker in the path, it changes what all brokers share. */
void route_broker_change(struct call *c)
{
    int32_t id = argument_broker(c);
    if (argument(c, "settings") == nullptr)
        call_invalid(c, "The body needs \"settings\".");
    settings_change(c, id >= 0 ? id : c->parts->self->id, CONFIG_RESOURCE_BROKER,
                    id >= 0 ? arena_printf(&c->arena, "%d", id) : SLICE(""),
                    argument_flag(c, "dry_run", false));
}
