/* Connects a tool, and asks what several tools need. */
#include "cli/kafka_tools/tool.h"
#include "proto/base/clock.h"

constexpr int WAIT_MS = 60000; /* Kafka's default.api.timeout.ms */
constexpr int AGAIN_MS = 200;

int call_settings(struct tool_call *t)
{
    struct settings *s = &t->cluster.settings;
    const char *text = getenv("MILLRACE_PROFILE");
    int status = text != nullptr && *text != '\0' ? settings_read_profile(s, text) : STATUS_DONE;
    for (size_t at = 0;
         status == STATUS_DONE && (text = call_next(t, "command-config", &at)) != nullptr;)
        status = settings_read(s, text);
    for (size_t at = 0;
         status == STATUS_DONE && (text = call_next(t, "command-property", &at)) != nullptr;) {
        if (strncmp(text, "group.id=", 9) == 0) /* only the consumer's tool reads these two */
            settings_put(s, "group.id", text + 9);
        else if (strncmp(text, "enable.auto.commit=", 19) == 0)
            settings_put(s, "enable.auto.commit", text + 19);
        else
            status = settings_put_pair(s, text);
    }
    if ((text = call_value(t, "bootstrap-server")) != nullptr && *text == '\0')
        return say(STATUS_USAGE, "--bootstrap-server is empty");
    if (call_one_of(t, "bootstrap-server bootstrap-controller", 0))
        return STATUS_USAGE;
    text = text != nullptr ? text : call_value(t, "bootstrap-controller");
    if (text != nullptr)
        settings_put(s, "bootstrap.servers", text);
    if (status == STATUS_DONE)
        status = settings_check(s);
    t->cluster.wait_ms = setting_number(s, "default.api.timeout.ms", WAIT_MS);
    return status;
}

int call_connect(struct tool_call *t)
{
    t->cluster.awaits_start = true;
    return cluster_start(&t->cluster);
}

int call_ask(struct tool_call *t, int16_t api_key, const void *in, void *out)
{
    return cluster_ask(&t->cluster, nullptr, api_key, INT16_MAX, in, out);
}

/* --- brokers and topics --- */

static int broker_compare(const void *a, const void *b)
{
    const struct describe_cluster_broker *one = a, *other = b;
    return (one->broker_id > other->broker_id) - (one->broker_id < other->broker_id);
}

int call_brokers(struct tool_call *t, bool fenced, struct describe_cluster_response *out)
{
    struct describe_cluster_request in;
    struct metadata_response m;
    describe_cluster_request_init(&in);
    in.include_fenced_brokers = fenced;
    int status = call_ask(t, API_DESCRIBE_CLUSTER, &in, out);
    if (status != STATUS_DONE)
        return status;
    if (out->error_code != ERR_NONE)
        return say_refused(out->error_code, out->error_message, "the cluster");
    if (out->brokers_count > 0)
        qsort(out->brokers, (size_t)out->brokers_count, sizeof(*out->brokers), broker_compare);
    return cluster_metadata(&t->cluster, nullptr, 0, &m);
}

int pattern_read(struct slice text, struct regex **out)
{
    char reason[REGEX_REASON_SIZE];
    if (regex_new(REGEX_NAMES, text, out, reason) == 0)
        return STATUS_DONE;
    return say(STATUS_USAGE,
               "\"" SLICE_FMT "\" is not a regular expression that can be used here: %s",
               SLICE_ARG(text), reason);
}

int topics_mark(const struct tool_call *t, struct slice list, const struct metadata_response *m,
                bool *marked)
{
    static const char OUTER[] = " \t\r\n\"'";
    struct buffer all = {0};
    struct regex *re;
    int status = STATUS_DONE;
    while (list.size > 0 && strchr(OUTER, list.data[0]) != nullptr)
        list = slice_of(list.data + 1, list.size - 1);
    while (list.size > 0 && strchr(OUTER, list.data[list.size - 1]) != nullptr)
        list.size--;
    FOR_EACH (c, list.data, list.size)
        if (*c != ' ')
            buffer_append(&all, *c == ',' ? (const uint8_t *)"|" : c, 1);
    for (struct slice rest = buffer_slice(&all), one;
         regex_next_alternative(&rest, &one) && (status = pattern_read(one, &re)) == STATUS_DONE;) {
        bool any = false;
        for (int32_t i = 0; i < m->topics_count; i++)
            if (regex_matches(re, m->topics[i].name))
                any = marked[i] = true;
        /* If the whole list matches nothing, the tool's answer shows that. */
        if (!any && one.size > 0 && one.size < all.size && !call_has(t, "if-exists"))
            say(STATUS_DONE, "no topic matches " SLICE_FMT, SLICE_ARG(one));
        regex_free(re);
    }
    buffer_deinit(&all);
    return status;
}

int call_topics(struct tool_call *t, const char *pattern, bool internal,
                struct metadata_response *out)
{
    int32_t kept = 0;
    int status = cluster_metadata(&t->cluster, nullptr, -1, out);
    if (status != STATUS_DONE)
        return status;
    bool *marked = arena_need(&t->arena, (size_t)out->topics_count + 1);
    status = topics_mark(t, slice_from_text(pattern != nullptr ? pattern : ".*"), out, marked);
    for (int32_t i = 0; i < out->topics_count; i++)
        if (marked[i] && (internal || !out->topics[i].is_internal))
            out->topics[kept++] = out->topics[i];
    out->topics_count = kept;
    topics_sort(out);
    return status;
}

/* --- groups --- */

/* Adds the groups of one broker. out->error_code tells if it has not named them. */
static int groups_add(struct tool_call *t, int32_t broker_id, struct list_groups_response *out)
{
    struct cluster *c = &t->cluster;
    struct cluster_node *node = cluster_node(c, broker_id);
    struct list_groups_request in = {0};
    struct list_groups_response one;
    out->error_code = ERR_COORDINATOR_NOT_AVAILABLE;
    if (node == nullptr || !cluster_stream(c, node))
        return STATUS_DONE;
    int status = cluster_ask(c, node->stream, API_LIST_GROUPS, INT16_MAX, &in, &one);
    cluster_stream_close(node);
    if (status != STATUS_DONE)
        return status;
    struct list_groups_group *earlier = out->groups;
    int32_t count = out->groups_count;
    out->groups = list_groups_group_array(&c->arena, count + one.groups_count + 1);
    out->groups_count = 0;
    FOR_EACH (group, earlier, count)
        out->groups[out->groups_count++] = *group;
    FOR_EACH (group, one.groups, one.groups_count)
        out->groups[out->groups_count++] = *group;
    out->error_code = one.error_code;
    return STATUS_DONE;
}

int call_groups(struct tool_call *t, struct list_groups_response *out)
{
    int64_t deadline_ms = clock_monotonic_ms() + t->cluster.wait_ms;
    struct describe_cluster_response cluster;
    for (;;) {
        int status = call_brokers(t, false, &cluster);
        int32_t i = 0;
        *out = (struct list_groups_response){0};
        while (status == STATUS_DONE && out->error_code == ERR_NONE && i < cluster.brokers_count)
            status = groups_add(t, cluster.brokers[i++].broker_id, out);
        sort_by_name(out->groups, out->groups_count, sizeof(*out->groups));
        if (status != STATUS_DONE || out->error_code == ERR_NONE)
            return status;
        if (!cluster_again(out->error_code, deadline_ms))
            return say_refused(out->error_code, SLICE_NULL, "the groups of broker %d",
                               cluster.brokers[i - 1].broker_id);
        pause_ms(AGAIN_MS);
    }
}
