/* Shows share groups with their records, pauses them, and moves their starts. */
#include "cli/admin/queue.h"

#include "cli/commands.h"
#include "cli/output/table.h"
#include "proto/base/clock.h"
#include "proto/base/json.h"
#include "proto/text/events_row.h"
#include "proto/text/queue_sums.h"

/* A null name asks for all. */
static int queues_read(struct cluster *c, struct slice name, struct describe_queues_response *out)
{
    struct describe_queues_request in = {.group = name};
    if (cluster_needs_millrace(c, "For Apache Kafka, use kafka-share-groups") != STATUS_DONE)
        return STATUS_REFUSED;
    int status = cluster_ask(c, nullptr, API_DESCRIBE_QUEUES, 0, &in, out);
    if (status != STATUS_DONE)
        return status;
    if (out->error_code != ERR_NONE)
        return say_refused(out->error_code, out->error_message, "%s" SLICE_FMT,
                           slice_is_null(name) ? "queues" : "queue ", SLICE_ARG(name));
    bool fits = slice_is_null(name) || out->queues_count == 1;
    FOR_EACH (q, out->queues, out->queues_count)
        fits = fits && q->first_row >= 0 && q->rows_count >= 0 &&
               q->rows_count <= out->rows_count - q->first_row;
    return fits ? STATUS_DONE : say(STATUS_REFUSED, "cannot read the broker's answer");
}

int queue_check(struct cluster *c, struct slice group)
{
    struct describe_queues_response found;
    return queues_read(c, group, &found);
}

/* --- Start offsets --- */

int queue_starts_read(struct cluster *c, struct slice group, struct group *out)
{
    struct describe_queues_response found = {0};
    *out = (struct group){.id = group};
    int status = queues_read(c, group, &found);
    if (status != STATUS_DONE)
        return status;
    out->members_count = found.queues->size;
    FOR_EACH (row, found.rows, found.rows_count) {
        if (!row->loaded)
            return say(STATUS_REFUSED, "the start of " SLICE_FMT "-%d is not known now. " SLICE_FMT,
                       SLICE_ARG(row->topic), row->partition, SLICE_ARG(row->why));
        group_part(out, row->topic, row->partition)->committed = row->start_offset;
    }
    return STATUS_DONE;
}

int queue_starts_set(struct cluster *c, struct slice group, const struct place *places,
                     size_t count)
{
    struct alter_share_group_offsets_partition *next =
        alter_share_group_offsets_partition_array(&c->arena, (int32_t)count);
    struct alter_share_group_offsets_request in = {
        .group_id = group,
        .topics = alter_share_group_offsets_topic_array(&c->arena, (int32_t)count)};
    struct alter_share_group_offsets_response out;
    struct channel *channel;
    FOR_EACH (p, places, count) {
        if (p == places || !slice_equal(p[-1].topic, p->topic))
            in.topics[in.topics_count++] =
                (struct alter_share_group_offsets_topic){p->topic, next, 0};
        in.topics[in.topics_count - 1].partitions_count++;
        *next++ = (struct alter_share_group_offsets_partition){p->partition, p->offset};
    }
    int status = cluster_coordinator(c, group, &channel);
    if (status == STATUS_DONE)
        status = cluster_ask(c, channel, API_ALTER_SHARE_GROUP_OFFSETS, 0, &in, &out);
    if (status != STATUS_DONE)
        return status;
    if (out.error_code != ERR_NONE)
        return say_refused(out.error_code, out.error_message, "queue " SLICE_FMT, SLICE_ARG(group));
    FOR_EACH (t, out.responses, out.responses_count)
        FOR_EACH (p, t->partitions, t->partitions_count)
            if (p->error_code != ERR_NONE)
                status = say_refused(p->error_code, p->error_message,
                                     "topic " SLICE_FMT ", partition %d", SLICE_ARG(t->topic_name),
                                     p->partition_index);
    return status;
}

/* --- JSON --- */

static void figures_json(struct buffer *b, const struct queue_row *rows, int32_t count)
{
    struct queue_row sum = queue_sums(rows, count);
    json_key_known(b, "lag", sum.lag);
    json_key_known(b, "available", sum.available);
    json_key_known(b, "held", sum.held);
    json_key_known(b, "delayed", sum.delayed);
    json_key_known(b, "archiving", sum.archiving);
    json_key_known(b, "blocked", sum.blocked);
    json_key_known(b, "unread", sum.unread);
    json_key_known(b, "oldest_age_ms", queue_age_ms(&sum, clock_wall_ms()));
}

static void details_json(struct buffer *b, const struct describe_queues_queue *q,
                         const struct queue_row *rows)
{
    json_key_text(b, "dead_letters", q->letters_topic.size > 0 ? q->letters_topic : SLICE_NULL);
    json_key(b, "member_list");
    json_open(b, '[');
    FOR_EACH (m, q->members, q->members_count) {
        json_open(b, '{');
        json_key_text(b, "member", m->id);
        json_key_text(b, "client", m->client_id);
        json_key_text(b, "host", m->host);
        json_key_number(b, "partitions", m->partitions);
        json_close(b, '}');
    }
    json_close(b, ']');
    json_key(b, "partitions");
    json_open(b, '[');
    FOR_EACH (row, rows, q->rows_count) {
        json_open(b, '{');
        json_key_text(b, "topic", row->topic);
        json_key_number(b, "partition", row->partition);
        json_key_known(b, "start", row->start_offset);
        json_key_known(b, "end", row->end_offset);
        figures_json(b, row, 1);
        json_key_text(b, "waits_for", row->why.size > 0 ? row->why : SLICE_NULL);
        json_close(b, '}');
    }
    json_close(b, ']');
}

static void queue_json(const struct describe_queues_queue *q, const struct queue_row *rows,
                       bool details)
{
    struct buffer b = {0};
    json_open(&b, '{');
    json_key_text(&b, "group", q->group);
    json_key_text(&b, "state", slice_from_text(queue_state(q)));
    json_key_number(&b, "members", q->size);
    figures_json(&b, rows, q->rows_count);
    if (details)
        details_json(&b, q, rows);
    json_end(&b);
}

/* --- Text --- */

#define FIGURES ">AVAILABLE|>HELD|>DELAYED|>ARCHIVING|>OLDEST"

static void figures_add(struct table *t, const struct queue_row *rows, int32_t count)
{
    struct queue_row sum = queue_sums(rows, count);
    struct buffer age = {0};
    table_add_known(t, sum.available);
    table_add_known(t, sum.held);
    table_add_known(t, sum.delayed);
    table_add_known(t, sum.archiving);
    int64_t age_ms = queue_age_ms(&sum, clock_wall_ms());
    if (age_ms > 0)
        events_duration(&age, age_ms);
    table_add_text(t, age_ms > 0 ? buffer_slice(&age) : SLICE("-"));
    buffer_deinit(&age);
}

static void queue_print(struct cluster *c, const struct describe_queues_queue *q,
                        const struct queue_row *rows)
{
    struct table t = {.heads = "TOPIC|>PARTITION|>START|>END|" FIGURES};
    struct table members = {.heads = "MEMBER|CLIENT|HOST|>PARTITIONS"};
    line_print(arena_printf(&c->arena, "queue " SLICE_FMT ": %s, %d member%s%s" SLICE_FMT,
                            SLICE_ARG(q->group), queue_state(q), q->size, q->size == 1 ? "" : "s",
                            q->letters_topic.size > 0 ? ", dead letters go to " : "",
                            SLICE_ARG(q->letters_topic)));
    putchar('\n');
    FOR_EACH (row, rows, q->rows_count) {
        table_add_text(&t, row->topic);
        table_add_number(&t, row->partition);
        table_add_known(&t, row->start_offset);
        table_add_known(&t, row->end_offset);
        figures_add(&t, row, 1);
    }
    if (q->rows_count > 0)
        table_print(&t);
    else
        puts("It has no partitions.");
    struct queue_row sum = queue_sums(rows, q->rows_count);
    if (sum.blocked > 0 || sum.unread > 0)
        printf("Blocked by their keys: %lld. Not read yet: %lld.\n", (long long)sum.blocked,
               (long long)sum.unread);
    FOR_EACH (row, rows, q->rows_count)
        if (row->why.size > 0)
            line_print(arena_printf(&c->arena, "! " SLICE_FMT "-%d: " SLICE_FMT,
                                    SLICE_ARG(row->topic), row->partition, SLICE_ARG(row->why)));
    FOR_EACH (m, q->members, q->members_count) {
        table_add_text(&members, m->id);
        table_add_text(&members, m->client_id);
        table_add_text(&members, m->host);
        table_add_number(&members, m->partitions);
    }
    if (q->members_count > 0) {
        putchar('\n');
        table_print(&members);
    }
}

/* --- Commands --- */

int run_queue_list(struct cluster *c, const struct args *a)
{
    const char *text = a->words.count > 0 ? a->words.items[0] : "";
    struct table t = {.heads = "GROUP|STATE|>MEMBERS|" FIGURES};
    struct describe_queues_response out = {0};
    bool names = arg(a, "names") != nullptr;
    int status = queues_read(c, SLICE_NULL, &out);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (q, out.queues, out.queues_count) {
        if (memmem(q->group.data, q->group.size, text, strlen(text)) == nullptr)
            continue;
        if (names) {
            line_print(q->group);
        } else if (c->json) {
            queue_json(q, out.rows + q->first_row, false);
        } else {
            table_add_text(&t, q->group);
            table_add(&t, "%s", queue_state(q));
            table_add_number(&t, q->size);
            figures_add(&t, out.rows + q->first_row, q->rows_count);
        }
    }
    if (t.cells.count > 0)
        table_print(&t);
    else if (!c->json && !names)
        puts(*text != '\0' ? "No share group has this in its name."
                           : "There are no share groups, or none that this user may see.");
    return STATUS_DONE;
}

int run_queue_describe(struct cluster *c, const struct args *a)
{
    for (size_t i = 0; i < a->words.count; i++) {
        struct describe_queues_response out = {0};
        int status = queues_read(c, slice_from_text(a->words.items[i]), &out);
        if (status != STATUS_DONE)
            return status;
        if (i > 0 && !c->json)
            putchar('\n');
        if (c->json)
            queue_json(out.queues, out.rows + out.queues->first_row, true);
        else
            queue_print(c, out.queues, out.rows + out.queues->first_row);
    }
    return STATUS_DONE;
}

int run_queue_pause(struct cluster *c, const struct args *a)
{
    bool pause = strcmp(a->command->verb, "pause") == 0;
    struct incremental_alter_configs_config config = queue_pause_change(pause);
    struct incremental_alter_configs_resource group = {
        RESOURCE_GROUP, slice_from_text(a->words.items[0]), &config, 1};
    int status = queue_check(c, group.resource_name);
    if (status == STATUS_DONE)
        status = config_alter(c, &group, false);
    if (status == STATUS_DONE && !c->json)
        puts(pause ? "paused" : "resumed");
    return status;
}
