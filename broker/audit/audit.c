/* The lines of the audit. */
#include "broker/audit/audit.h"

#include <stdio.h>

#include "broker/access/principal.h"
#include "broker/audit/entry.h"
#include "broker/events/events.h"
#include "proto/base/logging.h"

#define NAME_SIZE   300 /* two names and a change fit into one log line */
#define CHANGE_SIZE 900
#define REFUSED_MAX 100 /* logged refusals of one request; any client can cause them */

void audit_add(struct buffer *text, const char *fmt, ...)
{
    char pair[CHANGE_SIZE];
    va_list args;
    if (text->size >= CHANGE_SIZE)
        return;
    va_start(args, fmt);
    vsnprintf(pair, sizeof(pair), fmt, args);
    va_end(args);
    buffer_printf(text, "%s%s", text->size > 0 ? " " : "", pair);
}

void audit_part(struct audit *a, int16_t err)
{
    a->done = a->done || err == ERR_NONE;
    if (err != ERR_NONE)
        audit_add(&a->change, "(%s)", error_name(err));
    if (a->err == ERR_NONE || err == ERR_REQUEST_TIMED_OUT)
        a->err = err;
}

/* Copies a client's text for use between quotes. Characters that could end the quotes or the line
 * are replaced. */
static const char *quotable(struct slice text, char *out, size_t size)
{
    size_t used = MIN(text.size, size - 4);
    for (size_t i = 0; i < used; i++)
        out[i] = text.data[i] == '"' ? '\'' : text.data[i] < ' ' ? '?' : (char)text.data[i];
    if (used > 0 && out[used - 1] == '\\')
        out[used - 1] = '?';
    snprintf(out + used, 4, "%s", used < text.size ? "..." : "");
    return out;
}

static void line_write(struct audit *a, const char *words, int16_t err,
                       const struct events_row *row)
{
    char principal[NAME_SIZE], name[NAME_SIZE], change[CHANGE_SIZE];
    LOG_INFO(words,
             "operation=%s result=%s address=" SLICE_FMT " principal=\"%s\" resource=" SLICE_FMT
             " name=\"%s\" change=\"%s\"",
             a->req->api->name, error_name(err), SLICE_ARG(row->address),
             quotable(row->principal, principal, sizeof(principal)), SLICE_ARG(row->resource),
             quotable(row->subject, name, sizeof(name)),
             quotable(row->new_value, change, sizeof(change)));
}

void audit_entry(struct audit *a, int16_t err, const char *resource, struct slice name,
                 const char *details)
{
    const struct principal *who = request_principal(a->req);
    char principal[NAME_SIZE], unsure[128];
    snprintf(principal, sizeof(principal), "%.8s:%.280s", who->type, who->name);
    struct events_row row = {.kind = slice_from_text(a->kind),
                             .resource = slice_from_text(resource),
                             .subject = name,
                             .old_value = buffer_slice(&a->before),
                             .new_value = buffer_slice(&a->change),
                             .details = slice_from_text(details),
                             .principal = slice_from_text(principal),
                             .address = conn_address(a->req->conn)};
    if (err == ERR_NONE && !a->done)
        err = a->err;
    if (err == ERR_NONE && !a->unanswered) {
        line_write(a, "change made", err, &row);
        events_add(a->events, &row);
    } else if (err == ERR_NONE || err == ERR_REQUEST_TIMED_OUT) {
        snprintf(unsure, sizeof(unsure), "perhaps %s", details);
        row.details = slice_from_text(unsure);
        line_write(a, "change not confirmed", ERR_REQUEST_TIMED_OUT, &row);
        events_add(a->events, &row);
    } else if (a->refused++ < REFUSED_MAX) {
        line_write(a, "change refused", err, &row);
    }
    buffer_deinit(&a->change);
    buffer_deinit(&a->before);
    *a = (struct audit){a->events, a->req, a->kind, a->unanswered, .refused = a->refused};
}

void audit_request(struct events *e, struct request *req)
{
    int16_t key = req->header.api_key;
    /* These two wait for replicas after the change, and end when the client leaves. Every other
     * request gets its answer in any case, unless it has done nothing. */
    bool waits = key == API_DELETE_RECORDS || key == API_WRITE_TXN_MARKERS;
    bool answered = req->replied && !req->silent;
    if (req->out == NULL || (!answered && !waits))
        return;
    struct audit a = {.events = e, .req = req, .unanswered = !answered};
    switch (key) {
#define AUDITED(name, api_key, its_kind)                                                           \
    case api_key:                                                                                  \
        a.kind = its_kind;                                                                         \
        audit_##name(&a, req->in, req->out);                                                       \
        break;
#include "broker/audit/audit.def"
#undef AUDITED
    default:
        return;
    }
    if (a.refused > REFUSED_MAX)
        LOG_INFO("more changes refused", "operation=%s address=" SLICE_FMT " count=%d",
                 req->api->name, SLICE_ARG(conn_address(req->conn)), a.refused - REFUSED_MAX);
}

void audit_topic_created(struct events *e, struct request *req, struct slice name)
{
    struct audit a = {.events = e, .req = req, .kind = "topic"};
    audit_entry(&a, ERR_NONE, "topic", name, "it was created automatically");
}
