/*
 * kafka-consumer-groups: lists and deletes groups, and deletes offsets.
 *
 * Kafka's tool prints most errors to standard output, and ends with 0. This one does so only where
 * no change has failed: for a group that does not exist, and for a dry run.
 */
#include "cli/kafka_tools/groups.h"

#include "cli/kafka_tools/print.h"
#include "proto/base/clock.h"
#include "proto/text/names.h"

#define STATES "PreparingRebalance,CompletingRebalance,Stable,Dead,Empty,Assigning,Reconciling"
#define TYPES  "Classic,Consumer"

/* Groups of Kafka Connect, share groups and streams groups are not consumer groups. */
static bool is_of_consumers(const struct list_groups_group *g)
{
    return g->protocol_type.size == 0 || slice_equals_text(g->protocol_type, "consumer");
}

int groups_chosen(struct tool_call *t, struct pairs *out)
{
    struct list_groups_response all = {0};
    const char *name;
    if (call_one_of(t, "group all-groups", 1) || call_connect(t) ||
        (call_has(t, "all-groups") && call_groups(t, &all)))
        return STATUS_REFUSED;
    FOR_EACH (g, all.groups, all.groups_count)
        if (is_of_consumers(g))
            pairs_put(t, out, g->group_id, SLICE(""));
    for (size_t at = 0; (name = call_next(t, "group", &at)) != nullptr;)
        pairs_put(t, out, slice_from_text(name), SLICE(""));
    sort_by_name(out->items, out->count, sizeof(*out->items));
    return STATUS_DONE;
}

int groups_partitions(struct tool_call *t, struct group *out)
{
    const char *text;
    for (size_t at = 0; (text = call_next(t, "topic", &at)) != nullptr;)
        if (group_add_named(&t->cluster, out, text))
            return STATUS_REFUSED;
    return STATUS_DONE;
}

/* --- list --- */

static int filter_check(const struct tool_call *t, const char *option, const char *known)
{
    const char *text = call_value(t, option);
    struct slice rest = text != nullptr && *text != '\0' ? slice_from_text(text) : SLICE_NULL, word;
    while (names_next(&rest, &word))
        if (names_find_word(known, word) < 0)
            return say(STATUS_USAGE, "--%s takes some of %s", option, known);
    return STATUS_DONE;
}

static bool filter_has(const struct tool_call *t, const char *option, struct slice value)
{
    const char *text = call_value(t, option);
    return text == nullptr || *text == '\0' || names_find_word(text, value) >= 0;
}

static int list(struct tool_call *t)
{
    struct list_groups_response all;
    struct columns table = {0};
    bool types = call_has(t, "type"), states = call_has(t, "state");
    const char *part = call_has(t, "group") ? call_value(t, "group") : "";
    if (filter_check(t, "state", STATES) || filter_check(t, "type", TYPES) || call_connect(t) ||
        call_groups(t, &all))
        return STATUS_REFUSED;
    if (types || states)
        columns_head(&table, "GROUP", 25);
    if (types)
        columns_head(&table, "TYPE", 20);
    if (states)
        columns_head(&table, "STATE", 20);
    FOR_EACH (g, all.groups, all.groups_count) {
        if (!is_of_consumers(g) ||
            memmem(g->group_id.data, g->group_id.size, part, strlen(part)) == nullptr ||
            !filter_has(t, "type", g->group_type) || !filter_has(t, "state", g->group_state))
            continue;
        if (types || states)
            columns_add_text(&table, g->group_id);
        else
            print_text(SLICE_FMT "\n", SLICE_ARG(g->group_id));
        if (types)
            columns_add(&table, "%s",
                        names_find_word("consumer", g->group_type) >= 0 ? "Consumer" : "Classic");
        if (states)
            columns_add_text(&table, g->group_state);
    }
    columns_print(&table);
    return STATUS_DONE;
}

/* --- delete --- */

static int delete_groups(struct tool_call *t)
{
    struct pairs groups = {0};
    struct buffer gone = {0};
    int failures = 0, status = STATUS_DONE;
    if (groups_chosen(t, &groups))
        return STATUS_REFUSED;
    FOR_EACH (it, groups.items, groups.count) {
        struct delete_groups_result result;
        if (group_ask_to_delete(&t->cluster, it->key, &result)) {
            status = STATUS_REFUSED;
            continue;
        }
        int16_t error = result.error_code;
        if (error == ERR_NONE) {
            buffer_printf(&gone, "%s'" SLICE_FMT "'", gone.size > 0 ? ", " : "",
                          SLICE_ARG(it->key));
            continue;
        }
        if (failures++ == 0)
            print_text("\nError: Deletion of some consumer groups failed:\n");
        print_text("* Group '" SLICE_FMT "' could not be deleted due to: %s\n", SLICE_ARG(it->key),
                   error == ERR_GROUP_ID_NOT_FOUND
                       ? "GroupIdNotFoundException: The group id does not exist."
                   : error == ERR_NON_EMPTY_GROUP
                       ? "GroupNotEmptyException: The group is not empty."
                       : error_name(error));
        if (error != ERR_GROUP_ID_NOT_FOUND)
            status = say_refused(error, SLICE_NULL, "group " SLICE_FMT, SLICE_ARG(it->key));
    }
    if (failures == 0 && status == STATUS_DONE)
        print_text("Deletion of requested consumer groups (" SLICE_FMT ") was successful.\n",
                   SLICE_ARG(buffer_slice(&gone)));
    else if (gone.size > 0)
        print_text("\nThese consumer groups were deleted successfully: " SLICE_FMT "\n",
                   SLICE_ARG(buffer_slice(&gone)));
    buffer_deinit(&gone);
    return status;
}

static int offsets_delete(struct tool_call *t, const struct group *chosen,
                          struct offset_delete_response *out)
{
    struct offset_delete_request in = {
        .group_id = chosen->id,
        .topics = offset_delete_topic_array(&t->arena, (int32_t)chosen->parts.count + 1)};
    struct offset_delete_topic *topic = nullptr;
    struct channel *channel;
    int64_t deadline_ms = clock_monotonic_ms() + t->cluster.wait_ms;
    FOR_EACH (p, chosen->parts.items, chosen->parts.count) {
        if (topic == nullptr || !slice_equal(topic->name, p->topic)) {
            topic = &in.topics[in.topics_count++];
            topic->name = p->topic;
            topic->partitions =
                offset_delete_partition_array(&t->arena, (int32_t)chosen->parts.count);
        }
        topic->partitions[topic->partitions_count++].partition_index = p->partition;
    }
    do {
        if (cluster_coordinator(&t->cluster, chosen->id, &channel) ||
            cluster_ask(&t->cluster, channel, API_OFFSET_DELETE, INT16_MAX, &in, out))
            return STATUS_REFUSED;
    } while (cluster_again(out->error_code, deadline_ms));
    return STATUS_DONE;
}

static int deleted_print(struct slice id, const struct offset_delete_response *out)
{
    struct columns table = {0};
    int16_t error = ERR_NONE;
    if (out->error_code == ERR_GROUP_ID_NOT_FOUND) {
        print_text("\nError: The group id does not exist.\n");
        return STATUS_DONE;
    }
    if (out->error_code != ERR_NONE)
        return say_refused(out->error_code, SLICE_NULL, "group " SLICE_FMT, SLICE_ARG(id));
    columns_head(&table, "TOPIC", 15);
    columns_head(&table, "PARTITION", 10);
    columns_head(&table, "STATUS", 15);
    FOR_EACH (topic, out->topics, out->topics_count)
        FOR_EACH (p, topic->partitions, topic->partitions_count) {
            columns_add_text(&table, topic->name);
            columns_add_number(&table, p->partition_index);
            if (p->error_code == ERR_NONE)
                columns_add(&table, "Successful");
            else
                columns_add(&table, "Error: %s", error_name(error = p->error_code));
        }
    if (error == ERR_NONE)
        print_text("Request succeeded for deleting offsets from group " SLICE_FMT ".\n",
                   SLICE_ARG(id));
    print_text("\n");
    columns_print(&table);
    return error == ERR_NONE ? STATUS_DONE : say_refused(error, SLICE_NULL, "some offsets stay");
}

static int delete_offsets(struct tool_call *t)
{
    struct pairs groups = {0};
    struct group chosen = {0};
    struct offset_delete_response out;
    bool failed =
        call_one_of(t, "topic", 1) || groups_chosen(t, &groups) || groups_partitions(t, &chosen);
    for (int32_t i = 0; i < groups.count && !failed; i++) {
        chosen.id = groups.items[i].key;
        failed = offsets_delete(t, &chosen, &out) || deleted_print(chosen.id, &out);
    }
    vec_deinit(&chosen.parts);
    return failed ? STATUS_REFUSED : STATUS_DONE;
}

static const struct tool_action ACTIONS[] = {{"list", list},
                                             {"describe", consumer_groups_describe},
                                             {"delete", delete_groups},
                                             {"reset-offsets", consumer_groups_reset},
                                             {"delete-offsets", delete_offsets},
                                             {0}};

static const struct tool_option OPTIONS[] = {
    {"group", MANY, "list describe delete reset-offsets delete-offsets"},
    {"all-groups", SWITCH, "list describe delete reset-offsets"},
    {"topic", MANY, "reset-offsets delete-offsets"},
    {"all-topics", SWITCH, nullptr},
    {"state", OPTIONAL, "list describe"},
    {"type", OPTIONAL, "list"},
    {"members", SWITCH, "describe"},
    {"offsets", SWITCH, "describe"},
    {"verbose", SWITCH, nullptr},
    {"timeout", ONE, nullptr},
    {"to-earliest", SWITCH, "reset-offsets"},
    {"to-latest", SWITCH, "reset-offsets"},
    {"to-current", SWITCH, "reset-offsets"},
    {"to-offset", ONE, "reset-offsets"},
    {"to-datetime", ONE, "reset-offsets"},
    {"by-duration", ONE, "reset-offsets"},
    {"shift-by", ONE, "reset-offsets"},
    {"from-file", ONE, "reset-offsets"},
    {"dry-run", SWITCH, "reset-offsets"},
    {"execute", SWITCH, nullptr},
    {"export", SWITCH, "reset-offsets"},
    {0}};

const struct tool KAFKA_CONSUMER_GROUPS = {"kafka-consumer-groups", ACTIONS, OPTIONS, false};
