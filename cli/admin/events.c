/* millrace events */
#include "cli/admin/events.h"

#include "cli/commands.h"
#include "proto/base/clock.h"
#include "proto/base/time_text.h"
#include "proto/text/events_row.h"
#include "proto/text/position.h"

constexpr int COUNT_DEFAULT = 50;
constexpr int PAGE = 1000;
constexpr int FOLLOW_MS = 1000;
constexpr int ANSWER_MS = 10000;

int events_require(const struct cluster *c)
{
    return cluster_needs_millrace(c, "millrace doctor works with every cluster");
}

void events_print(const char *indent, const struct events_row *row)
{
    struct buffer age = {0}, text = {0};
    char when[32];
    time_text(row->time_ms, when);
    events_duration(&age, clock_wall_ms() - row->time_ms);
    text_show(&text, row->text, false);
    printf("%s%7.*s ago  %s  " SLICE_FMT "\n", indent, SLICE_ARG(buffer_slice(&age)), when,
           SLICE_ARG(buffer_slice(&text)));
    buffer_deinit(&age);
    buffer_deinit(&text);
}

static void row_print(const struct cluster *c, const struct events_row *row)
{
    struct buffer b = {0};
    if (!c->json) {
        events_print("", row);
        return;
    }
    events_row_json(&b, row);
    json_print(&b);
}

/* Takes a time as `consume -o` does. The @ may be left out, and so may the minus of a duration. */
static int since_read(const char *text, int64_t *since_ms)
{
    static const char *const FRONTS[] = {"@", "@-"};
    FOR_EACH (front, FRONTS, ARRAY_COUNT(FRONTS)) {
        struct range range = {0};
        char whole[128];
        snprintf(whole, sizeof(whole), "%s%s", *front, text + (*text == '@'));
        if (range_read(whole, clock_wall_ms(), &range) == 0 && range.to.kind == POSITION_NONE) {
            *since_ms = range.from.value;
            return STATUS_DONE;
        }
    }
    return say(STATUS_USAGE, "\"%s\" is not a time. Write 10m, 2h or 2026-02-14T10:30", text);
}

static int question_read(struct cluster *c, const struct args *a, struct list_events_request *in)
{
    static const char *const RESOURCES[] = {"topic", "group", "broker"};
    size_t at = 0;
    FOR_EACH (resource, RESOURCES, ARRAY_COUNT(RESOURCES)) {
        at = 0;
        for (const char *name; (name = arg_next(a, *resource, &at)) != nullptr;) {
            if (in->resource.size > 0)
                return say(STATUS_USAGE, "name only one topic, group or broker");
            in->resource = slice_from_text(*resource);
            in->subject = slice_from_text(name);
        }
    }
    at = 0;
    for (const char *kind; (kind = arg_next(a, "kind", &at)) != nullptr;)
        in->kinds = arena_printf(&c->arena, SLICE_FMT ",%s", SLICE_ARG(in->kinds), kind);
    return arg(a, "since") != nullptr ? since_read(arg(a, "since"), &in->since_ms) : STATUS_DONE;
}

static int refusal_of(const struct list_events_response *out)
{
    if (out->error_code == ERR_INVALID_REQUEST)
        return say(STATUS_USAGE, SLICE_FMT, SLICE_ARG(out->error_message));
    return out->error_code == ERR_NONE ? STATUS_DONE
                                       : say_refused(out->error_code, out->error_message, "events");
}

/* Prints the newest events, the oldest of them first. *first is the first answer. */
static int past_print(struct cluster *c, struct list_events_request in, int64_t count,
                      struct list_events_response *first)
{
    VEC(const struct events_row *) rows = {0};
    struct list_events_response out = {0};
    int status;
    do {
        in.cursor = out.older;
        in.limit = (int32_t)MAX(MIN(count - (int64_t)rows.count, PAGE), 1);
        status = cluster_ask(c, nullptr, API_LIST_EVENTS, 0, &in, &out);
        if (status != STATUS_DONE || (status = refusal_of(&out)) != STATUS_DONE)
            break;
        if (in.cursor.size == 0)
            *first = out;
        FOR_EACH (row, out.events, MIN(out.events_count, count))
            vec_push(&rows, row);
    } while (out.older.size > 0 && (int64_t)rows.count < count);
    while (rows.count > 0)
        row_print(c, rows.items[--rows.count]);
    vec_deinit(&rows);
    return status;
}

/* Returns false if no broker answers now. The next call tries another one. */
static bool news_ask(struct cluster *c, const struct list_events_request *in,
                     struct list_events_response *out)
{
    struct metadata_response brokers;
    if (!cluster_metadata_again(c, nullptr, 0, &brokers))
        return false;
    if (channel_ask(c->first, API_LIST_EVENTS, 0, in, &c->arena, out, ANSWER_MS) == 0)
        return out->error_code != ERR_BROKER_NOT_AVAILABLE;
    channel_close(c->first);
    c->first = nullptr;
    return false;
}

static int follow(struct cluster *c, struct list_events_request in, struct slice newer)
{
    struct metadata_response brokers;
    char *cursor = slice_to_text(newer);
    int status = cluster_metadata(c, nullptr, 0, &brokers), failures = 0;
    in.limit = PAGE;
    while (status == STATUS_DONE && fflush(stdout) == 0) {
        struct arena kept = cluster_scratch(c);
        struct list_events_response out = {0};
        in.cursor = slice_from_text(cursor);
        failures = news_ask(c, &in, &out) ? 0 : failures + 1;
        if (failures == 3)
            say(STATUS_UNREACHED, "no broker answers. Still trying");
        if (failures == 0 && (status = refusal_of(&out)) == STATUS_DONE) {
            FOR_EACH (row, out.events, out.events_count)
                row_print(c, row);
            free(cursor);
            cursor = slice_to_text(out.newer);
        }
        cluster_scratch_end(c, kept);
        if (out.events_count == 0)
            pause_ms(FOLLOW_MS);
    }
    free(cursor);
    return status;
}

int run_events(struct cluster *c, const struct args *a)
{
    struct list_events_request in = {0};
    struct list_events_response first = {0};
    int64_t count = arg(a, "since") != nullptr ? INT32_MAX : COUNT_DEFAULT;
    int status = question_read(c, a, &in);
    if (status == STATUS_DONE)
        status = arg_number(a, "count", 0, INT32_MAX, &count);
    if (status == STATUS_DONE)
        status = events_require(c);
    if (status == STATUS_DONE)
        status = past_print(c, in, count, &first);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (id, first.unavailable, first.unavailable_count)
        say(STATUS_DONE, "node %d did not answer, so what only it has recorded is missing", *id);
    if (arg(a, "follow") != nullptr)
        return follow(c, in, first.newer);
    if (first.events_count == 0 && !c->json)
        puts("No such event is recorded. --follow waits for new ones.");
    return STATUS_DONE;
}
