/* millrace tier status: what the metadata says about the store, and whether it works. */
#include "cli/commands.h"
#include "cli/output/table.h"
#include "proto/base/clock.h"
#include "proto/base/json.h"

struct report {
    struct cluster *c;
    struct table table;
    struct buffer json;
};

static struct slice text_at(const struct json *row, int column)
{
    const struct json *cell = row != nullptr ? row->first : nullptr;
    for (; cell != nullptr && column > 0; column--)
        cell = cell->next;
    return cell != nullptr ? cell->text : SLICE_NULL;
}

static int64_t number_at(const struct json *row, int column)
{
    char text[24];
    snprintf(text, sizeof(text), SLICE_FMT, SLICE_ARG(text_at(row, column)));
    return strtoll(text, nullptr, 10);
}

static void topic_add(struct report *r, const struct json *row)
{
    static const char *const KEYS[] = {"partitions", "objects", "bytes", "offsets"};
    char size[24];
    json_open(&r->json, '{');
    json_key_text(&r->json, "topic", text_at(row, 0));
    for (int i = 0; i < 4; i++)
        json_key_number(&r->json, KEYS[i], number_at(row, i + 1));
    json_close(&r->json, '}');
    if (r->c->json)
        return;
    bytes_text(number_at(row, 3), size);
    table_add_text(&r->table, text_at(row, 0));
    table_add_number(&r->table, number_at(row, 1));
    table_add_number(&r->table, number_at(row, 2));
    table_add(&r->table, "%s", size);
    table_add_number(&r->table, number_at(row, 4));
}

/* The store's row, which those of the topics follow. */
static int rows_ask(struct cluster *c, const struct json **store)
{
    struct describe_log_dirs_topic none;
    struct describe_log_dirs_request in = {.topics = &none, .wants_tier = true};
    struct describe_log_dirs_response out;
    int status = cluster_ask(c, nullptr, API_DESCRIBE_LOG_DIRS, INT16_MAX, &in, &out);
    if (status != STATUS_DONE)
        return status;
    if (out.error_code != ERR_NONE)
        return say_refused(out.error_code, SLICE("it needs Describe on the cluster"),
                           "to describe the tier");
    const struct json *rows = json_read(&c->arena, out.tier_status);
    *store = rows != nullptr ? rows->first : nullptr;
    return *store != nullptr ? STATUS_DONE : say(STATUS_REFUSED, "cannot read the broker's answer");
}

static void topics_tell(struct report *r, const struct json *store)
{
    json_key(&r->json, "topics");
    json_open(&r->json, '[');
    for (const struct json *row = store->next; row != nullptr; row = row->next)
        topic_add(r, row);
    json_close(&r->json, ']');
    if (r->table.cells.count > 0)
        table_print(&r->table);
    else if (!r->c->json)
        printf("No topic is tiered.\n");
}

static void store_tell(struct report *r, const struct json *row)
{
    char taken[32];
    int64_t point_ms = number_at(row, 2);
    time_text(point_ms, taken);
    json_key_bool(&r->json, "has_store", number_at(row, 0) != 0);
    json_key_bool(&r->json, "read_only", number_at(row, 1) != 0);
    json_key_text(&r->json, "restore_point", point_ms > 0 ? slice_from_text(taken) : SLICE_NULL);
    if (r->c->json)
        return;
    if (number_at(row, 0) == 0)
        printf("No broker has reached a store yet. See docs/tiers.md.\n");
    else if (number_at(row, 1) != 0)
        printf("This cluster was restored with --read-only. It writes nothing to the store.\n");
    else if (point_ms == 0)
        printf("There is no restore point. Brokers write them if remote.storage.restore.key is "
               "set.\n");
    else
        printf("The newest restore point is of %s, %lld s ago.\n", taken,
               (long long)(MAX(clock_wall_ms() - point_ms, (int64_t)0) / 1000));
}

static int failures_tell(struct report *r, int *count)
{
    int status = STATUS_DONE;
    json_key(&r->json, "failures");
    json_open(&r->json, '[');
    for (size_t i = 0; i < r->c->nodes.count && status == STATUS_DONE; i++) {
        struct describe_log_dirs_topic none;
        struct describe_log_dirs_request in = {.topics = &none};
        struct describe_log_dirs_response out;
        struct channel *channel = nullptr;
        int32_t id = r->c->nodes.items[i].id;
        status = cluster_connect(r->c, id, &channel);
        if (status == STATUS_DONE)
            status = cluster_ask(r->c, channel, API_DESCRIBE_LOG_DIRS, INT16_MAX, &in, &out);
        if (status != STATUS_DONE || out.store_failure.size == 0)
            continue;
        json_open(&r->json, '{');
        json_key_number(&r->json, "broker", id);
        json_key_text(&r->json, "reason", out.store_failure);
        json_close(&r->json, '}');
        *count += say(STATUS_REFUSED, "the store fails for broker %d: " SLICE_FMT, id,
                      SLICE_ARG(out.store_failure)) != STATUS_DONE;
    }
    json_close(&r->json, ']');
    return status;
}

int run_tier_status(struct cluster *c, const struct args *a)
{
    (void)a;
    struct report r = {.c = c, .table.heads = "TOPIC|>PARTITIONS|>OBJECTS|>SIZE|>OFFSETS"};
    const struct json *store = nullptr;
    struct metadata_response brokers;
    int failures = 0;
    if (cluster_needs_millrace(c, "") != STATUS_DONE)
        return STATUS_REFUSED;
    json_open(&r.json, '{');
    int status = cluster_metadata(c, nullptr, 0, &brokers);
    if (status == STATUS_DONE)
        status = rows_ask(c, &store);
    if (status == STATUS_DONE) {
        topics_tell(&r, store);
        store_tell(&r, store);
        fflush(stdout);
        status = failures_tell(&r, &failures);
    }
    json_close(&r.json, '}');
    if (c->json && status == STATUS_DONE)
        json_print(&r.json);
    buffer_deinit(&r.json);
    return status == STATUS_DONE && failures > 0 ? STATUS_REFUSED : status;
}
