/* kafka-topics --describe. */
#include "cli/commands.h"
#include "cli/kafka_tools/configs.h"
#include "cli/kafka_tools/print.h"
#include "cli/kafka_tools/topics.h"

#define REPORTS                                                                                    \
    "under-replicated-partitions unavailable-partitions under-min-isr-partitions "                 \
    "at-min-isr-partitions"
constexpr int TIMEOUT_MS = 25000;

struct description {
    struct tool_call *call;
    struct describe_cluster_response cluster;
    struct list_partition_reassignments_response moves;
    const struct metadata_topic_result *topic;
    struct describe_configs_result configs; /* of the topic */
    int64_t page;                           /* partitions in one answer */
};

static const struct list_partition_reassignments_partition *move_find(const struct description *d,
                                                                      int32_t partition)
{
    FOR_EACH (topic, d->moves.topics, d->moves.topics_count)
        FOR_EACH (it, topic->partitions, topic->partitions_count)
            if (it->partition_index == partition && slice_equal(topic->name, d->topic->name))
                return it;
    return nullptr;
}

/* Replicas that a move is adding do not count yet. */
static int32_t replicas_wanted(const struct description *d, int32_t partition, int32_t replicas)
{
    const struct list_partition_reassignments_partition *move = move_find(d, partition);
    return move != nullptr ? move->replicas_count - move->adding_replicas_count : replicas;
}

static bool is_reported(const struct description *d,
                        const struct describe_topic_partitions_partition *p)
{
    const struct tool_call *t = d->call;
    int64_t min_isr = 1;
    bool led = false;
    FOR_EACH (broker, d->cluster.brokers, d->cluster.brokers_count)
        led = led || broker->broker_id == p->leader_id;
    FOR_EACH (config, d->configs.configs, d->configs.configs_count)
        if (slice_equals_text(config->name, "min.insync.replicas") &&
            !slice_to_number(config->value, 1, INT32_MAX, &min_isr))
            min_isr = 1;
    int32_t replicas = replicas_wanted(d, p->partition_index, p->replica_nodes_count);
    min_isr = MIN(min_isr, (int64_t)replicas); /* as on the broker */
    return call_count(t, REPORTS) == 0 ||
           (call_has(t, "under-replicated-partitions") && p->isr_nodes_count < replicas) ||
           (call_has(t, "unavailable-partitions") && !led) ||
           (call_has(t, "under-min-isr-partitions") && (!led || p->isr_nodes_count < min_isr)) ||
           (call_has(t, "at-min-isr-partitions") && p->isr_nodes_count == min_isr);
}

static void ids_print(const char *label, const int32_t *ids, int32_t count)
{
    print_text("\t%s: ", label);
    for (int32_t i = 0; i < count; i++)
        print_text("%s%d", i > 0 ? "," : "", ids[i]);
}

static void partition_print(const struct description *d,
                            const struct describe_topic_partitions_partition *p)
{
    const struct list_partition_reassignments_partition *move = move_find(d, p->partition_index);
    print_text("\tTopic: " SLICE_FMT "\tPartition: %d", SLICE_ARG(d->topic->name),
               p->partition_index);
    if (p->leader_id >= 0)
        print_text("\tLeader: %d", p->leader_id);
    else
        print_text("\tLeader: none");
    ids_print("Replicas", p->replica_nodes, p->replica_nodes_count);
    ids_print("Isr", p->isr_nodes, p->isr_nodes_count);
    if (move != nullptr) {
        ids_print("Adding Replicas", move->adding_replicas, move->adding_replicas_count);
        ids_print("Removing Replicas", move->removing_replicas, move->removing_replicas_count);
    }
    ids_print("Elr", p->eligible_leader_replicas, p->eligible_leader_replicas_count);
    ids_print("LastKnownElr", p->last_known_elr, p->last_known_elr_count);
    print_text("\n");
}

static int partitions_print(const struct description *d)
{
    struct describe_topic_partitions_topic topic = {.name = d->topic->name};
    struct describe_topic_partitions_cursor cursor = {.topic_name = topic.name};
    struct describe_topic_partitions_request in = {.topics = &topic,
                                                   .topics_count = 1,
                                                   .response_partition_limit = (int32_t)d->page,
                                                   .cursor = &cursor};
    struct describe_topic_partitions_response out;
    for (;;) {
        if (call_ask(d->call, API_DESCRIBE_TOPIC_PARTITIONS, &in, &out))
            return STATUS_REFUSED;
        FOR_EACH (one, out.topics, out.topics_count) {
            if (one->error_code != ERR_NONE)
                return say_refused(one->error_code, SLICE_NULL, "topic " SLICE_FMT,
                                   SLICE_ARG(topic.name));
            FOR_EACH (p, one->partitions, one->partitions_count)
                if (is_reported(d, p))
                    partition_print(d, p);
        }
        if (out.next_cursor == nullptr ||
            out.next_cursor->partition_index <= cursor.partition_index)
            return STATUS_DONE;
        cursor.partition_index = out.next_cursor->partition_index;
    }
}

static void head_print(const struct description *d)
{
    const struct metadata_topic_result *topic = d->topic;
    struct buffer configs = {0};
    char id[UUID_TEXT_SIZE];
    int32_t replicas = 0;
    FOR_EACH (p, topic->partitions, topic->partitions_count)
        if (p->partition_index == 0)
            replicas = replicas_wanted(d, 0, p->replica_nodes_count);
    FOR_EACH (config, d->configs.configs, d->configs.configs_count)
        if (config->config_source != SOURCE_DEFAULT)
            buffer_printf(&configs, "%s" SLICE_FMT "=" SLICE_FMT, configs.size > 0 ? "," : "",
                          SLICE_ARG(config->name), SLICE_ARG(config->value));
    uuid_to_text(topic->topic_id, id);
    if (configs.size > 0 || !call_has(d->call, "topics-with-overrides"))
        print_text("Topic: " SLICE_FMT "\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d"
                   "\tConfigs: " SLICE_FMT "\n",
                   SLICE_ARG(topic->name), id, topic->partitions_count, replicas,
                   SLICE_ARG(buffer_slice(&configs)));
    buffer_deinit(&configs);
}

int topics_describe(struct tool_call *t)
{
    struct description d = {.call = t, .page = 2000};
    struct list_partition_reassignments_request all = {.timeout_ms = TIMEOUT_MS,
                                                       .topics_count = -1};
    struct metadata_response m;
    bool heads = call_count(t, REPORTS) == 0, partitions = !call_has(t, "topics-with-overrides");
    if (!heads && !partitions)
        return say(STATUS_USAGE,
                   "--topics-with-overrides cannot be used with a report of partitions");
    /* A user who may not list the moves sees the partitions without them. */
    if (call_number(t, "partition-size-limit-per-response", 1, INT32_MAX, &d.page) ||
        topics_find(t, &m) || call_brokers(t, false, &d.cluster) ||
        call_ask(t, API_LIST_PARTITION_REASSIGNMENTS, &all, &d.moves))
        return STATUS_REFUSED;
    FOR_EACH (topic, m.topics, m.topics_count) {
        d.topic = topic;
        if (config_describe(&t->cluster, RESOURCE_TOPIC, topic->name, nullptr, 0, &d.configs))
            return STATUS_REFUSED;
        if (heads)
            head_print(&d);
        if (partitions && partitions_print(&d))
            return STATUS_REFUSED;
    }
    return STATUS_DONE;
}
