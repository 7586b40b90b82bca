/* kafka-configs: reads its command line, and handles all but users, clients and addresses. */
#include "cli/kafka_tools/configs.h"

#include "cli/commands.h"
#include "cli/kafka_tools/print.h"
#include "proto/text/names.h"

enum { OPERATION_SET, OPERATION_DELETE };

static const struct entity_type TYPES[] = {
    {"topics", "topic", nullptr, RESOURCE_TOPIC, SOURCE_TOPIC, nullptr},
    {"clients", "client", "client-defaults", RESOURCE_NONE, SOURCE_DEFAULT, "client-id"},
    {"users", "user", "user-defaults", RESOURCE_NONE, SOURCE_DEFAULT, "user"},
    {"brokers", "broker", "broker-defaults", RESOURCE_BROKER, SOURCE_BROKER, nullptr},
    {"broker-loggers", "broker-logger", nullptr, RESOURCE_LOGGER, SOURCE_LOGGER, nullptr},
    {"ips", "ip", "ip-defaults", RESOURCE_NONE, SOURCE_DEFAULT, "ip"},
    {"client-metrics", "client-metrics", nullptr, RESOURCE_CLIENT_METRICS, SOURCE_CLIENT_METRICS,
     nullptr},
    {"groups", "group", nullptr, RESOURCE_GROUP, SOURCE_GROUP, nullptr}};

/* Kafka's messages drop the last letter of the plural. */
#define SINGULAR(type) (int)strlen((type)->plural) - 1, (type)->plural

/* --- entities --- */

static bool is_of_a_broker(enum resource resource)
{
    return resource == RESOURCE_BROKER || resource == RESOURCE_LOGGER;
}

static bool entity_add(struct entities *e, const struct entity_type *type, const char *name,
                       bool is_default)
{
    const struct entity_type *first = e->count > 0 ? e->items[0].type : nullptr;
    bool user_and_client = e->count == 1 && first != type && first->quota != nullptr &&
                           type->quota != nullptr && strcmp(first->quota, "ip") != 0 &&
                           strcmp(type->quota, "ip") != 0;
    if (e->count > 0 && !user_and_client)
        return false;
    e->items[e->count++] = (struct entity){type, slice_from_text(name), is_default};
    return true;
}

static const char *types_read(const struct tool_call *t, struct entities *e)
{
    static const char SEVERAL[] = "only a user and a client can be named together";
    const char *plural;
    for (size_t at = 0; (plural = call_next(t, "entity-type", &at)) != nullptr;) {
        const struct entity_type *found = nullptr;
        FOR_EACH (type, TYPES, ARRAY_COUNT(TYPES))
            found = strcmp(type->plural, plural) == 0 ? type : found;
        if (found == nullptr)
            return "--entity-type takes topics, brokers, broker-loggers, groups, client-metrics, "
                   "users, clients or ips";
        if (!entity_add(e, found, nullptr, false))
            return SEVERAL;
    }
    if (e->count == 1 && call_has(t, e->items->type->option) &&
        call_count(t, "entity-name entity-default") == 0) { /* --entity-type topics --topic a */
        e->count = 0;
    }
    int typed = e->count;
    FOR_EACH (type, TYPES, ARRAY_COUNT(TYPES))
        if (call_has(t, type->option) && !entity_add(e, type, call_value(t, type->option), false))
            return SEVERAL;
    FOR_EACH (type, TYPES, ARRAY_COUNT(TYPES))
        if (type->all != nullptr && call_has(t, type->all) && !entity_add(e, type, nullptr, true))
            return SEVERAL;
    if (e->count > typed && typed + call_count(t, "entity-name entity-default") > 0)
        return "the options --entity-… cannot be used with --topic, --user and the like";
    return e->count == 0 ? "--entity-type is needed" : nullptr;
}

static const char *entities_read(const struct tool_call *t, struct entities *e, bool named)
{
    const char *error = types_read(t, e);
    int names = 0;
    int64_t id;
    if (error != nullptr)
        return error;
    FOR_EACH (given, t->given.items, t->given.count) {
        bool is_default = call_is(given, "entity-default");
        if (!is_default && !call_is(given, "entity-name"))
            continue;
        if (names == e->count)
            return "each --entity-name and --entity-default needs an --entity-type of its own";
        e->items[names].is_default = is_default;
        e->items[names++].name = is_default ? SLICE_NULL : slice_from_text(given->value);
    }
    FOR_EACH (it, e->items, e->count) {
        if (it->type->resource == RESOURCE_BROKER && slice_equals_text(it->name, "default"))
            *it = (struct entity){it->type, SLICE_NULL, true};
        if (it->is_default && it->type->all == nullptr)
            return "only users, clients, brokers and ips have a default";
        if (slice_is_null(it->name) && !it->is_default &&
            (named || it->type->resource == RESOURCE_LOGGER))
            return "--entity-name is needed";
        if (!slice_is_null(it->name) && it->name.size == 0)
            return "a name is empty. --entity-default names the default";
        if (is_of_a_broker(it->type->resource) && !slice_is_null(it->name) &&
            !slice_to_number(it->name, 0, INT32_MAX, &id))
            return "the name of a broker is its id";
    }
    return nullptr;
}

/* --- describe --- */

static struct slice or_null(struct slice value)
{
    return slice_is_null(value) ? SLICE("null") : value;
}

static void config_print(const struct describe_configs_config *config)
{
    static const char *const SOURCES[] = {"UNKNOWN",
                                          "DYNAMIC_TOPIC_CONFIG",
                                          "DYNAMIC_BROKER_CONFIG",
                                          "DYNAMIC_DEFAULT_BROKER_CONFIG",
                                          "STATIC_BROKER_CONFIG",
                                          "DEFAULT_CONFIG",
                                          "DYNAMIC_BROKER_LOGGER_CONFIG",
                                          "DYNAMIC_CLIENT_METRICS_CONFIG",
                                          "DYNAMIC_GROUP_CONFIG"};
    print_text("  " SLICE_FMT "=" SLICE_FMT " sensitive=%s synonyms={", SLICE_ARG(config->name),
               SLICE_ARG(or_null(config->value)), config->is_sensitive ? "true" : "false");
    FOR_EACH (it, config->synonyms, config->synonyms_count)
        print_text("%s%s:" SLICE_FMT "=" SLICE_FMT, it > config->synonyms ? ", " : "",
                   SOURCES[(uint8_t)it->source < ARRAY_COUNT(SOURCES) ? it->source : 0],
                   SLICE_ARG(it->name), SLICE_ARG(or_null(it->value)));
    print_text("}\n");
}

static int resource_print(struct tool_call *t, const struct entity_type *type, struct slice name)
{
    struct describe_configs_result found;
    bool all = call_has(t, "all");
    enum source source = name.size == 0 ? SOURCE_ALL_BROKERS : type->source;
    if (config_describe(&t->cluster, (int8_t)type->resource, name, nullptr, 0, &found))
        return STATUS_REFUSED;
    if (name.size == 0)
        print_text("Default configs for %s in the cluster are:\n", type->plural);
    else
        print_text("%s configs for %.*s " SLICE_FMT " are:\n", all ? "All" : "Dynamic",
                   SINGULAR(type), SLICE_ARG(name));
    FOR_EACH (config, found.configs, found.configs_count)
        if (all || source == SOURCE_LOGGER || config->config_source == (int8_t)source)
            config_print(config);
    return STATUS_DONE;
}

/* Finds the names of all entities of a type, as the keys of `out`. */
static int names_find(struct tool_call *t, enum resource resource, struct pairs *out)
{
    struct metadata_response m = {0};
    struct describe_cluster_response cluster = {0};
    struct list_groups_response groups = {0};
    struct list_config_resources_response listed = {0};
    struct list_config_resources_request in = {.resource_types = &(int8_t){(int8_t)resource},
                                               .resource_types_count = 1};
    int status = resource == RESOURCE_TOPIC ? call_topics(t, nullptr, true, &m)
                 : is_of_a_broker(resource) ? call_brokers(t, false, &cluster)
                                            : call_ask(t, API_LIST_CONFIG_RESOURCES, &in, &listed);
    if (status != STATUS_DONE || (resource == RESOURCE_GROUP && call_groups(t, &groups)))
        return STATUS_REFUSED;
    if (listed.error_code != ERR_NONE && resource != RESOURCE_GROUP)
        return say_refused(listed.error_code, SLICE_NULL, "the list of settings");
    FOR_EACH (it, m.topics, m.topics_count)
        pairs_put(t, out, it->name, SLICE(""));
    FOR_EACH (it, cluster.brokers, cluster.brokers_count)
        pairs_put(t, out, arena_printf(&t->arena, "%d", it->broker_id), SLICE(""));
    FOR_EACH (it, groups.groups, groups.groups_count)
        pairs_put(t, out, it->group_id, SLICE(""));
    FOR_EACH (it, listed.config_resources, listed.config_resources_count)
        pairs_put(t, out, it->resource_name, SLICE(""));
    return STATUS_DONE;
}

static int describe(struct tool_call *t)
{
    struct entities e = {0};
    struct pairs names = {0};
    const struct entity *one = e.items;
    const char *error = entities_read(t, &e, false);
    if (error != nullptr)
        return say(STATUS_USAGE, "%s", error);
    if (call_connect(t))
        return STATUS_UNREACHED;
    if (one->type->resource == RESOURCE_NONE)
        return clients_describe(t, &e);
    /* With --all, an entity that does not exist has the defaults, or is an error. */
    if (one->is_default || (call_has(t, "all") && !slice_is_null(one->name)))
        return resource_print(t, one->type, one->is_default ? SLICE("") : one->name);
    int status = names_find(t, one->type->resource, &names);
    if (slice_is_null(one->name) && one->type->resource == RESOURCE_BROKER)
        pairs_put(t, &names, SLICE(""), SLICE(""));
    bool found = slice_is_null(one->name);
    FOR_EACH (it, names.items, names.count)
        if (status == STATUS_DONE &&
            (slice_is_null(one->name) || slice_equal(it->key, one->name))) {
            status = resource_print(t, one->type, it->key);
            found = true;
        }
    if (status == STATUS_DONE && !found)
        print_text("The %.*s '" SLICE_FMT "' doesn't exist and doesn't have dynamic config.\n",
                   SINGULAR(one->type), SLICE_ARG(one->name));
    return status;
}

/* --- alter --- */

/* Takes a=1,b=[2,3] apart. Kafka drops brackets inside a value, also in a password. Here they are
 * refused. */
static bool added_read(struct tool_call *t, const char *text, struct pairs *out)
{
    while (*text != '\0') {
        struct slice key = slice_trim(slice_of(text, strcspn(text, "=,[]")));
        text += strcspn(text, "=,[]");
        if (*text++ != '=' || key.size == 0)
            return false;
        text += strspn(text, " \t");
        bool listed = *text == '[';
        struct slice value = slice_of(text + listed, strcspn(text + listed, listed ? "[]" : ",[]"));
        text += listed + value.size;
        if (listed && *text++ != ']')
            return false;
        text += strspn(text, " \t\r\n");
        if (*text != ',' && *text != '\0')
            return false;
        text += *text == ',';
        pairs_put(t, out, key, slice_trim(value));
    }
    return out->count > 0;
}

static int changes_read(struct tool_call *t, struct configs_changes *c)
{
    const char *text;
    if (call_count(t, "add-config add-config-file delete-config") == 0)
        return say(STATUS_USAGE,
                   "--alter needs --add-config, --add-config-file or --delete-config");
    if (call_one_of(t, "add-config add-config-file", 0))
        return STATUS_USAGE;
    for (size_t at = 0; (text = call_next(t, "add-config", &at)) != nullptr;)
        if (!added_read(t, text, &c->added))
            return say(STATUS_USAGE, "write --add-config as key=value,key=[one,two]");
    if ((text = call_value(t, "add-config-file")) != nullptr && pairs_read(t, &c->added, text))
        return STATUS_USAGE;
    for (size_t at = 0; (text = call_next(t, "delete-config", &at)) != nullptr;) {
        struct slice rest = slice_from_text(text), key;
        while (names_next(&rest, &key))
            pairs_put(t, &c->deleted, key, SLICE(""));
    }
    return STATUS_DONE;
}

static int resource_alter(struct tool_call *t, const struct entity *e,
                          const struct configs_changes *c)
{
    struct incremental_alter_configs_resource one = {
        .resource_type = (int8_t)e->type->resource,
        .resource_name = e->is_default ? SLICE("") : e->name,
        .configs = incremental_alter_configs_config_array(&t->arena,
                                                          c->added.count + c->deleted.count + 1)};
    FOR_EACH (it, c->deleted.items, c->deleted.count)
        one.configs[one.configs_count++] = (struct incremental_alter_configs_config){
            .name = it->key, .config_operation = OPERATION_DELETE};
    FOR_EACH (it, c->added.items, c->added.count)
        one.configs[one.configs_count++] = (struct incremental_alter_configs_config){
            .name = it->key, .config_operation = OPERATION_SET, .value = it->value};
    config_warn_of_unknown(&t->cluster, &one);
    return config_alter(&t->cluster, &one, false);
}

static int alter(struct tool_call *t)
{
    struct entities e = {0};
    struct configs_changes changes = {0};
    const struct entity *one = e.items;
    const char *error = entities_read(t, &e, true);
    if (error != nullptr)
        return say(STATUS_USAGE, "%s", error);
    if (changes_read(t, &changes) || call_connect(t) ||
        (one->type->resource == RESOURCE_NONE ? clients_alter(t, &e, &changes)
                                              : resource_alter(t, one, &changes)))
        return STATUS_REFUSED;
    if (one->is_default)
        print_text("Completed updating default config for %s in the cluster.\n", one->type->plural);
    else
        print_text("Completed updating config for %.*s " SLICE_FMT ".\n", SINGULAR(one->type),
                   SLICE_ARG(one->name));
    return STATUS_DONE;
}

static const struct tool_action ACTIONS[] = {{"describe", describe}, {"alter", alter}, {0}};

static const struct tool_option OPTIONS[] = {{"entity-type", MANY, nullptr},
                                             {"entity-name", MANY, nullptr},
                                             {"entity-default", SWITCH, nullptr},
                                             {"topic", ONE, nullptr},
                                             {"broker", ONE, nullptr},
                                             {"broker-defaults", SWITCH, nullptr},
                                             {"broker-logger", ONE, nullptr},
                                             {"group", ONE, nullptr},
                                             {"client-metrics", ONE, nullptr},
                                             {"user", ONE, nullptr},
                                             {"user-defaults", SWITCH, nullptr},
                                             {"client", ONE, nullptr},
                                             {"client-defaults", SWITCH, nullptr},
                                             {"ip", ONE, nullptr},
                                             {"ip-defaults", SWITCH, nullptr},
                                             {"all", SWITCH, nullptr},
                                             {"add-config", MANY, "alter"},
                                             {"add-config-file", ONE, "alter"},
                                             {"delete-config", MANY, "alter"},
                                             {0}};

const struct tool KAFKA_CONFIGS = {"kafka-configs", ACTIONS, OPTIONS, false};
