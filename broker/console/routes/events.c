/* What happened, and why things are as they are. The requests ask all nodes by themselves. */
#include "broker/console/routes/routes.h"
#include "proto/text/events_row.h"

constexpr int LIMIT_MAX = 1000;
constexpr int FOLLOW_MS = 1000;

static void events_put(struct buffer *b, const char *key, const struct events_row *rows,
                       int32_t count)
{
    put_open(b, key, '[');
    FOR_EACH (row, rows, count)
        events_row_json(b, row);
    json_close(b, ']');
}

static const struct list_events_response *events_ask(struct call *c,
                                                     const struct list_events_request *in)
{
    const struct list_events_response *out = ask_here(c, API_LIST_EVENTS, in);
    return out != nullptr && call_check(c, out->error_code, out->error_message) ? out : nullptr;
}

/* Sends the last events and then the new ones, all from old to new. */
static void events_follow(struct call *c, struct list_events_request *in)
{
    struct buffer cursor = {0};
    int32_t count;
    do {
        struct arena kept = call_scratch(c);
        in->cursor = buffer_slice(&cursor);
        const struct list_events_response *out = events_ask(c, in);
        count = out != nullptr ? out->events_count : 0;
        for (int32_t i = 0; i < count; i++) {
            events_row_json(&c->out, &out->events[cursor.size == 0 ? count - 1 - i : i]);
            buffer_append(&c->out, "\n", 1);
        }
        buffer_clear(&cursor);
        buffer_append_slice(&cursor, out != nullptr ? out->newer : SLICE_NULL);
        in->limit = LIMIT_MAX;
        call_scratch_end(c, kept);
    } while (call_flush(c) && call_pause(c, count < LIMIT_MAX ? FOLLOW_MS : 0));
    buffer_deinit(&cursor);
}

void route_events(struct call *c)
{
    int64_t since_ms = argument_time_ms(c, "since");
    int32_t limit = argument_number(c, "limit", 1, LIMIT_MAX);
    struct list_events_request in = {.kinds = argument_text(c, "kind"),
                                     .resource = argument_text(c, "resource"),
                                     .subject = argument_text(c, "subject"),
                                     .since_ms = MAX(since_ms, 0),
                                     .limit = MAX(limit, 0),
                                     .cursor = argument_text(c, "after")};
    if (c->wants_stream) {
        events_follow(c, &in);
        return;
    }
    const struct list_events_response *out = events_ask(c, &in);
    if (out == nullptr)
        return;
    json_open(&c->out, '{');
    json_key_text(&c->out, "next", out->older.size > 0 ? out->older : SLICE_NULL);
    put_ids(&c->out, "unavailable", out->unavailable, out->unavailable_count);
    events_put(&c->out, "items", out->events, out->events_count);
    json_close(&c->out, '}');
}

void route_why(struct call *c)
{
    struct explain_request in = {.resource = argument_text(c, "resource"),
                                 .subject = argument_text(c, "subject"),
                                 .partition = argument_number(c, "partition", 0, INT32_MAX)};
    const struct explain_response *out = ask_here(c, API_EXPLAIN, &in);
    struct buffer *b = &c->out;
    if (out == nullptr || !call_check(c, out->error_code, out->error_message))
        return;
    json_open(b, '{');
    put_open(b, "items", '[');
    FOR_EACH (reason, out->reasons, out->reasons_count) {
        json_open(b, '{');
        put_bool(b, "problem", reason->problem);
        json_key_text(b, "sentence", reason->sentence);
        events_put(b, "events", reason->events, reason->events_count);
        json_close(b, '}');
    }
    json_close(b, ']');
    json_close(b, '}');
}
