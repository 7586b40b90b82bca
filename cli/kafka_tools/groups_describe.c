/* kafka-consumer-groups --describe. */
#include "cli/kafka_tools/groups.h"
#include "cli/kafka_tools/print.h"

constexpr int WIDTH = 15;

static void heads_add(struct columns *table, const char *heads, int width)
{
    struct slice rest = slice_from_text(heads), head;
    while (slice_next(&rest, ' ', &head)) {
        char *text = slice_to_text(head);
        columns_head(table, text, MAX(width, (int)head.size));
        free(text);
    }
}

static void offsets_add(struct columns *table, const struct group *g, bool verbose)
{
    static const struct group_shown_member NOBODY;
    heads_add(table, "GROUP TOPIC", WIDTH);
    heads_add(table, "PARTITION", 10);
    if (verbose)
        heads_add(table, "LEADER-EPOCH", WIDTH);
    heads_add(table, "CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST", WIDTH);
    columns_head(table, "CLIENT-ID", 0);
    FOR_EACH (p, g->parts.items, g->parts.count) {
        const struct group_shown_member *member = p->member != nullptr ? p->member : &NOBODY;
        columns_add_text(table, g->id);
        columns_add_text(table, p->topic);
        columns_add_number(table, p->partition);
        if (verbose)
            columns_add_number(table, p->committed >= 0 ? p->leader_epoch : -1);
        columns_add_number(table, p->committed);
        columns_add_number(table, p->end);
        if (p->committed >= 0 && p->end >= 0)
            columns_add(table, "%lld", (long long)(p->end - p->committed));
        else
            columns_add(table, "-");
        columns_add_text(table, member->id);
        columns_add_text(table, member->host);
        columns_add_text(table, member->client);
    }
}

/* Adds a cell such as a:0,1;b:0 with the partitions of one member. */
static void assignment_add(struct columns *table, const struct group *g,
                           const struct group_shown_member *member)
{
    struct buffer text = {0};
    struct slice topic = SLICE_NULL;
    FOR_EACH (p, g->parts.items, g->parts.count) {
        if (p->member != member)
            continue;
        if (slice_equal(topic, p->topic))
            buffer_printf(&text, ",%d", p->partition);
        else
            buffer_printf(&text, "%s" SLICE_FMT ":%d", text.size > 0 ? ";" : "",
                          SLICE_ARG(p->topic), p->partition);
        topic = p->topic;
    }
    columns_add_text(table, buffer_slice(&text));
    buffer_deinit(&text);
}

static void epochs_add(struct columns *table, const struct group *g,
                       const struct group_shown_member *member)
{
    const struct consumer_group_describe_member *more =
        g->described != nullptr ? &g->described->members[member - g->members] : nullptr;
    struct group target = {0};
    columns_add_number(table, more != nullptr ? more->member_epoch : -1);
    assignment_add(table, g, member);
    columns_add_number(table, more != nullptr ? g->described->assignment_epoch : -1);
    if (more != nullptr)
        FOR_EACH (topic, more->target_assignment.topic_partitions,
                  more->target_assignment.topic_partitions_count)
            FOR_EACH (partition, topic->partitions, topic->partitions_count)
                group_part(&target, topic->topic_name, *partition);
    assignment_add(table, &target, nullptr);
    vec_deinit(&target.parts);
}

static void members_add(struct columns *table, const struct group *g, bool verbose)
{
    bool instances = false;
    FOR_EACH (member, g->members, g->members_count)
        instances = instances || member->instance.size > 0;
    heads_add(table, instances ? "GROUP CONSUMER-ID GROUP-INSTANCE-ID" : "GROUP CONSUMER-ID",
              WIDTH);
    heads_add(table, "HOST CLIENT-ID #PARTITIONS", WIDTH);
    if (verbose)
        heads_add(table, "CURRENT-EPOCH CURRENT-ASSIGNMENT TARGET-EPOCH TARGET-ASSIGNMENT", WIDTH);
    FOR_EACH (member, g->members, g->members_count) {
        int count = 0;
        FOR_EACH (p, g->parts.items, g->parts.count)
            count += p->member == member;
        columns_add_text(table, g->id);
        columns_add_text(table, member->id);
        if (instances)
            columns_add_text(table, member->instance);
        columns_add_text(table, member->host);
        columns_add_text(table, member->client);
        columns_add_number(table, count);
        if (verbose)
            epochs_add(table, g, member);
    }
}

static void state_add(struct columns *table, const struct group *g,
                      const struct cluster_node *coordinator, bool verbose)
{
    heads_add(table, "GROUP", WIDTH);
    columns_head(table, "COORDINATOR (ID)", 25);
    heads_add(table, "ASSIGNMENT-STRATEGY STATE", 20);
    if (verbose)
        heads_add(table, "GROUP-EPOCH TARGET-ASSIGNMENT-EPOCH", WIDTH);
    columns_head(table, "#MEMBERS", 0);
    columns_add_text(table, g->id);
    columns_add(table, "%s:%d  (%d)", coordinator->host, coordinator->port, coordinator->id);
    columns_add_text(table, g->assignor);
    columns_add_text(table, g->state);
    if (verbose) {
        columns_add_number(table, g->described != nullptr ? g->described->group_epoch : -1);
        columns_add_number(table, g->described != nullptr ? g->described->assignment_epoch : -1);
    }
    columns_add_number(table, g->members_count);
}

static int group_print(struct tool_call *t, const struct group *g)
{
    struct columns table = {0};
    bool verbose = call_has(t, "verbose");
    if (g->error_code == ERR_GROUP_ID_NOT_FOUND) {
        print_text("\nError: Consumer group '" SLICE_FMT "' does not exist.\n", SLICE_ARG(g->id));
        return STATUS_DONE;
    }
    if (g->error_code != ERR_NONE)
        return say_refused(g->error_code, SLICE_NULL, "group " SLICE_FMT, SLICE_ARG(g->id));
    if (!slice_equals_text(g->state, "Stable"))
        say(STATUS_DONE, "Consumer group '" SLICE_FMT "' %s.", SLICE_ARG(g->id),
            slice_equals_text(g->state, "Empty") ? "has no active members" : "is rebalancing");
    if (call_has(t, "state"))
        state_add(&table, g, cluster_node(&t->cluster, g->coordinator), verbose);
    else if (call_has(t, "members"))
        members_add(&table, g, verbose);
    else if (g->parts.count > 0)
        offsets_add(&table, g, verbose);
    if (table.cells.count > 0)
        print_text("\n");
    columns_print(&table);
    return STATUS_DONE;
}

int consumer_groups_describe(struct tool_call *t)
{
    struct pairs groups = {0};
    int status = STATUS_DONE;
    if (call_has(t, "state") && *call_value(t, "state") != '\0')
        return say(STATUS_USAGE, "--state takes a value only with --list");
    if (call_one_of(t, "members offsets state", 0) || groups_chosen(t, &groups))
        return STATUS_REFUSED;
    FOR_EACH (it, groups.items, groups.count) {
        struct group g;
        if (group_look(&t->cluster, it->key, &g) || group_print(t, &g))
            status = STATUS_REFUSED;
        vec_deinit(&g.parts);
    }
    return status;
}
