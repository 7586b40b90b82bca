/* kafka-topics: lists, creates, grows and deletes topics. */
#include "cli/kafka_tools/topics.h"

#include "cli/kafka_tools/print.h"

constexpr int TIMEOUT_MS = 25000; /* the broker answers before the request's own timeout */
#define FAILED "Error while executing topic command : "

/* Scripts look for Kafka's line on standard output, and for the name of its exception. */
static int refused(int16_t error_code, struct slice message, struct slice topic)
{
    if (error_code == ERR_NONE)
        return STATUS_DONE;
    print_text(FAILED SLICE_FMT "\n", SLICE_ARG(message));
    return say_refused(error_code, message, "topic " SLICE_FMT "%s", SLICE_ARG(topic),
                       error_code == ERR_TOPIC_ALREADY_EXISTS ? ": TopicExistsException" : "");
}

int topics_find(struct tool_call *t, struct metadata_response *out)
{
    const char *name = call_value(t, "topic"), *id_text = call_value(t, "topic-id");
    struct uuid id = UUID_ZERO;
    if (id_text != nullptr && uuid_from_text(slice_from_text(id_text), &id) < 0)
        return say(STATUS_USAGE, "\"%s\" is not the id of a topic", id_text);
    bool by_id = !uuid_is_zero(id);
    int status = call_connect(t);
    if (status == STATUS_DONE)
        status = call_topics(t, by_id ? nullptr : name, !call_has(t, "exclude-internal"), out);
    if (status != STATUS_DONE)
        return status;
    int32_t kept = 0;
    FOR_EACH (topic, out->topics, out->topics_count)
        if (!by_id || uuid_equal(topic->topic_id, id))
            out->topics[kept++] = *topic;
    out->topics_count = kept;
    if (kept > 0 || call_has(t, "if-exists") || (!by_id && name == nullptr))
        return STATUS_DONE;
    print_text(FAILED "Topic%s '%s' does not exist as expected\n", by_id ? "Id" : "",
               by_id ? id_text : name);
    return say(STATUS_REFUSED, "topic %s does not exist", by_id ? id_text : name);
}

static int list(struct tool_call *t)
{
    struct metadata_response m;
    int status = call_connect(t);
    if (status == STATUS_DONE)
        status = call_topics(t, call_value(t, "topic"), !call_has(t, "exclude-internal"), &m);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (topic, m.topics, m.topics_count)
        print_text(SLICE_FMT "\n", SLICE_ARG(topic->name));
    if (m.topics_count == 0)
        print_text("\n");
    return STATUS_DONE;
}

/* Reads 1:2,2:3, which names the brokers of two partitions. */
static int assignments_read(struct tool_call *t, struct create_topics_topic *topic)
{
    const char *text = call_value(t, "replica-assignment");
    struct slice rest = slice_from_text(text), brokers, broker;
    if (rest.size == 0)
        return STATUS_DONE;
    topic->assignments = create_topics_assignment_array(&t->arena, (int32_t)rest.size + 1);
    while (slice_next(&rest, ',', &brokers)) {
        struct create_topics_assignment *one = &topic->assignments[topic->assignments_count];
        one->partition_index = topic->assignments_count++;
        one->broker_ids = arena_need(&t->arena, sizeof(int32_t) * (brokers.size + 1));
        while (slice_next(&brokers, ':', &broker)) {
            int64_t id;
            if (!slice_to_number(broker, 0, INT32_MAX, &id))
                return say(STATUS_USAGE, "write --replica-assignment as 1:2,2:3, not \"%s\"", text);
            one->broker_ids[one->broker_ids_count++] = (int32_t)id;
        }
    }
    return STATUS_DONE;
}

static int configs_read(struct tool_call *t, struct create_topics_topic *topic)
{
    struct pairs pairs = {0};
    const char *text;
    for (size_t at = 0; (text = call_next(t, "config", &at)) != nullptr;) {
        const char *equals = strchr(text, '=');
        if (equals == nullptr)
            return say(STATUS_USAGE, "write --config as key=value, not \"%s\"", text);
        pairs_put(t, &pairs, slice_trim(slice_of(text, (size_t)(equals - text))),
                  slice_trim(slice_from_text(equals + 1)));
    }
    topic->configs = create_topics_config_array(&t->arena, pairs.count + 1);
    FOR_EACH (pair, pairs.items, pairs.count)
        topic->configs[topic->configs_count++] =
            (struct create_topics_config){.name = pair->key, .value = pair->value};
    return STATUS_DONE;
}

static int create(struct tool_call *t)
{
    const char *name = call_value(t, "topic");
    struct create_topics_topic topic = {.name = slice_from_text(name)};
    struct create_topics_request in = {
        .topics = &topic, .topics_count = 1, .timeout_ms = TIMEOUT_MS};
    struct create_topics_response out;
    int64_t partitions = -1, replicas = -1;
    if (call_one_of(t, "topic", 1) || call_one_of(t, "replica-assignment partitions", 0) ||
        call_one_of(t, "replica-assignment replication-factor", 0) ||
        call_number(t, "partitions", 1, INT32_MAX, &partitions) ||
        call_number(t, "replication-factor", 1, INT16_MAX, &replicas) ||
        assignments_read(t, &topic) || configs_read(t, &topic))
        return STATUS_USAGE;
    topic.num_partitions = (int32_t)partitions;
    topic.replication_factor = (int16_t)replicas;
    if (call_connect(t) || call_ask(t, API_CREATE_TOPICS, &in, &out))
        return STATUS_REFUSED;
    if (out.topics_count != 1)
        return say(STATUS_REFUSED, "the broker has not answered for topic %s", name);
    if (out.topics->error_code == ERR_TOPIC_ALREADY_EXISTS && call_has(t, "if-not-exists"))
        return STATUS_DONE;
    if (out.topics->error_code == ERR_NONE)
        print_text("Created topic %s.\n", name);
    return refused(out.topics->error_code, out.topics->error_message, topic.name);
}

static int alter(struct tool_call *t)
{
    struct create_topics_topic wanted = {0};
    struct create_partitions_request in = {.timeout_ms = TIMEOUT_MS};
    struct create_partitions_response out = {0};
    struct metadata_response m;
    int64_t partitions = 0;
    int status = STATUS_DONE;
    if (call_one_of(t, "topic", 1) || call_one_of(t, "partitions", 1) ||
        call_number(t, "partitions", 1, INT32_MAX, &partitions) || assignments_read(t, &wanted) ||
        topics_find(t, &m))
        return STATUS_REFUSED;
    in.topics = create_partitions_topic_array(&t->arena, m.topics_count + 1);
    FOR_EACH (topic, m.topics, m.topics_count) {
        struct create_partitions_topic *one = &in.topics[in.topics_count++];
        *one = (struct create_partitions_topic){
            .name = topic->name,
            .count = (int32_t)partitions,
            .assignments =
                create_partitions_assignment_array(&t->arena, wanted.assignments_count + 1),
            .assignments_count = wanted.assignments_count > 0 ? 0 : -1};
        for (int32_t i = topic->partitions_count; i < wanted.assignments_count; i++)
            one->assignments[one->assignments_count++] = (struct create_partitions_assignment){
                .broker_ids = wanted.assignments[i].broker_ids,
                .broker_ids_count = wanted.assignments[i].broker_ids_count};
    }
    if (in.topics_count > 0 && call_ask(t, API_CREATE_PARTITIONS, &in, &out))
        return STATUS_REFUSED;
    FOR_EACH (result, out.results, out.results_count)
        if (refused(result->error_code, result->error_message, result->name))
            status = STATUS_REFUSED;
    return status;
}

static int remove_topics(struct tool_call *t)
{
    struct delete_topics_request in = {.timeout_ms = TIMEOUT_MS};
    struct delete_topics_response out = {0};
    struct metadata_response m;
    int status = STATUS_DONE;
    if (call_one_of(t, "topic", 1) || topics_find(t, &m))
        return STATUS_REFUSED;
    in.topics = delete_topics_topic_array(&t->arena, m.topics_count + 1);
    FOR_EACH (topic, m.topics, m.topics_count)
        in.topics[in.topics_count++].name = topic->name;
    if (in.topics_count > 0 && call_ask(t, API_DELETE_TOPICS, &in, &out))
        return STATUS_REFUSED;
    FOR_EACH (result, out.responses, out.responses_count)
        if (refused(result->error_code, result->error_message, result->name))
            status = STATUS_REFUSED;
        else if (!slice_equals_text(result->name, call_value(t, "topic")))
            say(STATUS_DONE, "deleted topic " SLICE_FMT ", which matches the expression %s",
                SLICE_ARG(result->name), call_value(t, "topic"));
    return status;
}

static const struct tool_action ACTIONS[] = {
    {"list", list},   {"describe", topics_describe}, {"create", create},
    {"alter", alter}, {"delete", remove_topics},     {0}};

static const struct tool_option OPTIONS[] = {{"topic", ONE, nullptr},
                                             {"topic-id", ONE, "describe"},
                                             {"partitions", ONE, "create alter"},
                                             {"replication-factor", ONE, "create"},
                                             {"replica-assignment", ONE, "create alter"},
                                             {"config", MANY, "create"},
                                             {"if-not-exists", SWITCH, "create"},
                                             {"if-exists", SWITCH, "describe alter delete"},
                                             {"exclude-internal", SWITCH, nullptr},
                                             {"topics-with-overrides", SWITCH, "describe"},
                                             {"under-replicated-partitions", SWITCH, "describe"},
                                             {"unavailable-partitions", SWITCH, "describe"},
                                             {"under-min-isr-partitions", SWITCH, "describe"},
                                             {"at-min-isr-partitions", SWITCH, "describe"},
                                             {"partition-size-limit-per-response", ONE, nullptr},
                                             {0}};

const struct tool KAFKA_TOPICS = {"kafka-topics", ACTIONS, OPTIONS, false};
