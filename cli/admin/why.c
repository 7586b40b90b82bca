/* millrace why. The broker makes the sentences. */
#include "cli/admin/events.h"
#include "cli/commands.h"
#include "proto/base/json.h"
#include "proto/text/events_row.h"

static void reason_json(struct buffer *b, const struct explain_reason *reason)
{
    json_open(b, '{');
    json_key_bool(b, "problem", reason->problem);
    json_key_text(b, "sentence", reason->sentence);
    json_key(b, "events");
    json_open(b, '[');
    FOR_EACH (row, reason->events, reason->events_count)
        events_row_json(b, row);
    json_close(b, ']');
    json_end(b);
}

static void reason_print(struct buffer *b, const struct explain_reason *reason)
{
    text_show(b, reason->sentence, false);
    printf("%s " SLICE_FMT "\n", reason->problem ? "!" : "-", SLICE_ARG(buffer_slice(b)));
    buffer_clear(b);
    for (int32_t i = reason->events_count; i-- > 0;)
        events_print("   ", &reason->events[i]);
}

int run_why(struct cluster *c, const struct args *a)
{
    struct explain_request in = {.resource = slice_from_text(a->command->verb),
                                 .subject = slice_from_text(a->words.items[0])};
    struct explain_response out;
    struct buffer b = {0};
    int64_t partition = -1;
    int status = arg_number(a, "partition", 0, INT32_MAX, &partition);
    in.partition = (int32_t)partition;
    if (status == STATUS_DONE)
        status = events_require(c);
    if (status == STATUS_DONE)
        status = cluster_ask(c, nullptr, API_EXPLAIN, 0, &in, &out);
    if (status != STATUS_DONE)
        return status;
    if (out.error_code == ERR_INVALID_REQUEST)
        return say(STATUS_USAGE, SLICE_FMT, SLICE_ARG(out.error_message));
    if (out.error_code == ERR_UNKNOWN_TOPIC_OR_PARTITION && partition >= 0)
        out.error_message = SLICE("there is no such partition");
    if (out.error_code != ERR_NONE)
        return say_refused(out.error_code, out.error_message, "%s %s", a->command->verb,
                           a->words.items[0]);
    FOR_EACH (reason, out.reasons, out.reasons_count) {
        (c->json ? reason_json : reason_print)(&b, reason);
        if (reason->problem)
            status = STATUS_REFUSED;
    }
    buffer_deinit(&b);
    return status;
}
