/* Finds brokers whose own settings promise something else than the cluster's elections do. */
#include "cli/admin/doctor.h"

constexpr int RESOURCE_BROKER = 4;

enum source { OF_BROKER = 2, OF_CLUSTER = 3, OF_FILE = 4, OF_DEFAULT = 5 };

/* Returns the value from `first`, else the one from `second`, else a null slice. */
static struct slice value_from(const struct describe_configs_config *config, enum source first,
                               enum source second)
{
    struct slice value = SLICE_NULL;
    FOR_EACH (it, config->synonyms, config->synonyms_count) {
        if (it->source == (int8_t)first)
            return it->value;
        if (it->source == (int8_t)second)
            value = it->value;
    }
    return value;
}

/* Returns NULL if the broker does not answer, or the user may not see the setting. */
static const struct describe_configs_config *config_ask(struct doctor *d, struct cluster_node *node,
                                                        struct slice id, struct slice key)
{
    struct describe_configs_resource resource = {.resource_type = RESOURCE_BROKER,
                                                 .resource_name = id,
                                                 .configuration_keys = &key,
                                                 .configuration_keys_count = 1};
    struct describe_configs_request in = {
        .resources = &resource, .resources_count = 1, .include_synonyms = true};
    struct describe_configs_response out;
    if (!doctor_ask(d, node, API_DESCRIBE_CONFIGS, &in, &out) || out.results_count != 1 ||
        out.results->configs_count != 1)
        return nullptr;
    return out.results->configs;
}

/* With `expects_default`, a broker without a value is taken to ask for the default. Kafka's
 * controller reads its own file, so only Millrace's brokers are asked. */
static void key_check(struct doctor *d, struct slice key, bool expects_default)
{
    struct arena *arena = &d->cluster->arena;
    struct slice used = SLICE("");
    struct doctor_names unread = {.hint = "That needs DESCRIBE_CONFIGS on the cluster."};
    struct doctor_names brokers = {
        .hint = "Elections use only the values of the cluster and of topics. Change the cluster's "
                "with `kafka-configs --entity-type brokers --entity-default`, or give the brokers "
                "the same value."};
    FOR_EACH (node, d->cluster->nodes.items, d->cluster->nodes.count) {
        if (node->channel == nullptr || channel_version(node->channel, API_CLUSTER_STATUS, 0) < 0)
            continue;
        struct slice id = arena_printf(arena, "%d", node->id);
        const struct describe_configs_config *config = config_ask(d, node, id, key);
        if (config == nullptr) {
            doctor_names_add(&unread, id);
            continue;
        }
        struct slice cluster = value_from(config, OF_CLUSTER, OF_DEFAULT);
        struct slice own = value_from(config, OF_BROKER, OF_FILE);
        if (slice_is_null(own) && expects_default)
            own = value_from(config, OF_DEFAULT, OF_DEFAULT);
        if (slice_is_null(own) || slice_is_null(cluster) || slice_equal_any_case(own, cluster))
            continue;
        used = arena_printf(arena,
                            "elections use " SLICE_FMT "=" SLICE_FMT
                            ", unlike the settings of these brokers",
                            SLICE_ARG(key), SLICE_ARG(cluster));
        doctor_names_add(&brokers, id);
    }
    doctor_names_tell(d, FINDING_NOTE, "settings", &brokers, (const char *)used.data);
    struct slice unchecked =
        arena_printf(arena, SLICE_FMT " was not checked, as it could not be read on these brokers",
                     SLICE_ARG(key));
    doctor_names_tell(d, FINDING_NOTE, "settings", &unread, (const char *)unchecked.data);
}

void doctor_settings(struct doctor *d)
{
    key_check(d, SLICE("unclean.leader.election.enable"), true);
    key_check(d, SLICE("min.insync.replicas"), false);
}
