/* kafka-broker-api-versions. Probes call it, so it succeeds if the bootstrap broker answers. */
#include "cli/kafka_tools/print.h"
#include "cli/kafka_tools/tool.h"

static void versions_print(const struct channel *channel)
{
    const struct api_versions_response *all = channel->versions;
    print_text("(");
    FOR_EACH (v, all->api_keys, all->api_keys_count) {
        const struct api_info *api = api_find(v->api_key);
        print_text("%s\n\t%s(%d): %d", v > all->api_keys ? "," : "",
                   api != nullptr ? api->name : "UNKNOWN", v->api_key, v->min_version);
        if (v->max_version != v->min_version)
            print_text(" to %d", v->max_version);
        if (api != nullptr)
            print_text(" [usable: %d]", MIN(v->max_version, api->version_max));
    }
    print_text("\n)\n");
}

int api_versions_run(struct tool_call *t)
{
    struct describe_cluster_response cluster;
    if (call_connect(t) || call_brokers(t, false, &cluster))
        return STATUS_REFUSED;
    FOR_EACH (b, cluster.brokers, cluster.brokers_count) {
        struct cluster_node *node = cluster_node(&t->cluster, b->broker_id);
        print_text(SLICE_FMT ":%d (id: %d rack: " SLICE_FMT " isFenced: false) -> ",
                   SLICE_ARG(b->host), b->port, b->broker_id,
                   SLICE_ARG(slice_is_null(b->rack) ? SLICE("null") : b->rack));
        if (node != nullptr && cluster_stream(&t->cluster, node))
            versions_print(node->stream);
        else
            print_text("ERROR: it cannot be reached from here\n");
    }
    return STATUS_DONE;
}

static const struct tool_action ACTIONS[] = {{"", api_versions_run}, {0}};
static const struct tool_option OPTIONS[] = {{0}};

const struct tool KAFKA_BROKER_API_VERSIONS = {"kafka-broker-api-versions", ACTIONS, OPTIONS,
                                               false};
