/* kafka-cluster: the cluster's id, brokers and controllers. */
#include "cli/kafka_tools/print.h"
#include "cli/kafka_tools/tool.h"
#include "proto/base/clock.h"
#include "proto/base/order.h"

constexpr int AGAIN_MS = 200;

static int cluster_id(struct tool_call *t)
{
    struct describe_cluster_response cluster;
    if (call_connect(t) || call_brokers(t, false, &cluster))
        return STATUS_REFUSED;
    print_text("Cluster ID: " SLICE_FMT "\n", SLICE_ARG(cluster.cluster_id));
    return STATUS_DONE;
}

ORDER_BY(by_node_id, struct describe_quorum_node, node_id)

/* Health checks ask this before any broker runs. It waits until the quorum has a leader. */
static int voters_ask(struct tool_call *t, struct describe_quorum_response *out)
{
    int64_t deadline_ms = clock_monotonic_ms() + t->cluster.wait_ms;
    struct describe_quorum_partition partition = {0};
    struct describe_quorum_topic topic = {
        .topic_name = SLICE("__cluster_metadata"), .partitions = &partition, .partitions_count = 1};
    struct describe_quorum_request in = {.topics = &topic, .topics_count = 1};
    for (;; pause_ms(AGAIN_MS)) {
        if (call_ask(t, API_DESCRIBE_QUORUM, &in, out))
            return STATUS_REFUSED;
        if (out->error_code != ERR_NONE)
            return say_refused(out->error_code, out->error_message, "the quorum");
        if (out->nodes_count > 0 && out->topics_count == 1 && out->topics->partitions_count == 1 &&
            out->topics->partitions->error_code == ERR_NONE)
            return STATUS_DONE;
        if (clock_monotonic_ms() >= deadline_ms)
            return say(STATUS_REFUSED, "this controller knows no leader of the quorum");
    }
}

static int list_controllers(struct tool_call *t)
{
    struct describe_quorum_response quorum;
    struct columns table = {0};
    if (call_one_of(t, "bootstrap-controller include-fenced-brokers", 1) || call_connect(t) ||
        voters_ask(t, &quorum))
        return STATUS_REFUSED;
    qsort(quorum.nodes, (size_t)quorum.nodes_count, sizeof(*quorum.nodes), by_node_id);
    columns_head(&table, "ID", 10);
    columns_head(&table, "HOST", 4);
    columns_head(&table, "PORT", 10);
    columns_head(&table, "RACK", 10);
    columns_head(&table, "ENDPOINT_TYPE", 15);
    FOR_EACH (node, quorum.nodes, quorum.nodes_count) {
        if (node->listeners_count == 0)
            continue;
        columns_add_number(&table, node->node_id);
        columns_add_text(&table, node->listeners->host);
        columns_add_number(&table, node->listeners->port);
        columns_add(&table, "null");
        columns_add(&table, "controller");
    }
    columns_print(&table);
    return STATUS_DONE;
}

static int list_endpoints(struct tool_call *t)
{
    struct describe_cluster_response cluster;
    struct columns table = {0};
    if (call_has(t, "bootstrap-controller"))
        return list_controllers(t);
    if (call_connect(t) || call_brokers(t, call_has(t, "include-fenced-brokers"), &cluster))
        return STATUS_REFUSED;
    columns_head(&table, "ID", 10);
    columns_head(&table, "HOST", 4);
    columns_head(&table, "PORT", 10);
    columns_head(&table, "RACK", 10);
    columns_head(&table, "STATE", 10);
    columns_head(&table, "ENDPOINT_TYPE", 15);
    FOR_EACH (b, cluster.brokers, cluster.brokers_count) {
        columns_add_number(&table, b->broker_id);
        columns_add_text(&table, b->host);
        columns_add_number(&table, b->port);
        columns_add_text(&table, slice_is_null(b->rack) ? SLICE("null") : b->rack);
        columns_add(&table, "%s", b->is_fenced ? "fenced" : "unfenced");
        columns_add(&table, "broker");
    }
    columns_print(&table);
    return STATUS_DONE;
}

static int unregister(struct tool_call *t)
{
    struct unregister_broker_response out;
    int64_t id = 0;
    if (call_one_of(t, "id", 1) || call_number(t, "id", 0, INT32_MAX, &id) || call_connect(t) ||
        call_ask(t, API_UNREGISTER_BROKER, &(struct unregister_broker_request){(int32_t)id}, &out))
        return STATUS_REFUSED;
    if (out.error_code != ERR_NONE)
        return say_refused(out.error_code, out.error_message, "broker %d", (int)id);
    print_text("Broker %d is no longer registered.\n", (int)id);
    return STATUS_DONE;
}

static int unregister_controller(struct tool_call *t)
{
    (void)t;
    return say(STATUS_USAGE, "unregister-controller is not served. Use: millrace cluster voters");
}

static const struct tool_action ACTIONS[] = {{"cluster-id", cluster_id},
                                             {"list-endpoints", list_endpoints},
                                             {"api-versions", api_versions_run},
                                             {"unregister", unregister},
                                             {"unregister-controller", unregister_controller},
                                             {0}};

static const struct tool_option OPTIONS[] = {
    {"bootstrap-server b", ONE, nullptr},
    {"bootstrap-controller C", ONE, "cluster-id list-endpoints"},
    {"command-config config c", ONE, nullptr},
    {"include-fenced-brokers", SWITCH, "list-endpoints"},
    {"id i", ONE, "unregister unregister-controller"},
    {0}};

const struct tool KAFKA_CLUSTER = {"kafka-cluster", ACTIONS, OPTIONS, true};
