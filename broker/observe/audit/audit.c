/* The lines of the audit. */
#include "broker/observe/audit/audit.h"

#include <stdio.h>

#include "broker/core/access/principal.h"
#include "broker/observe/audit/entry.h"
#include "broker/observe/events/events.h"
#include "proto/base/logging.h"
#include "proto/base/utf8.h"

constexpr int NAME_SIZE = 300; /* two names and a change fit into one log line */
constexpr int CHANGE_SIZE = 900;
constexpr int REFUSED_MAX = 100; /* logged refusals of one request; any client can cause them */

static void pair_add(struct buffer *text, const char *fmt, va_list args) PRINTF(2, 0);
static void pair_add(struct buffer *text, const char *fmt, va_list args)
{
    va_list again;
    va_copy(again, args);
    int length = vsnprintf(nullptr, 0, fmt, args);
    size_t size = (size_t)MAX(length, 0);
    buffer_append(text, " ", text->size > 0);
    vsnprintf((char *)buffer_reserve(text, size + 1), size + 1, fmt, again);
    va_end(again);
    text->size += size;
}

void audit_add(struct buffer *text, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    pair_add(text, fmt, args);
    va_end(args);
}

void audit_part(struct audit *a, int16_t err, const char *fmt, ...)
{
    va_list args;
    a->done = a->done || err == ERR_NONE;
    if (a->err == ERR_NONE || err == ERR_REQUEST_TIMED_OUT)
        a->err = err;
    if (err != ERR_NONE && err != ERR_REQUEST_TIMED_OUT && a->change.size >= CHANGE_SIZE) {
        a->left_out++;
        return;
    }
    va_start(args, fmt);
    pair_add(&a->change, fmt, args);
    va_end(args);
    if (err != ERR_NONE)
        audit_add(&a->change, "(%s)", error_name(err));
}

/* Copies a client's text for use between quotes. What would need an escape is replaced, so that the
 * line has room for all of it. */
static const char *quotable(struct slice text, char *out, size_t size)
{
    size_t used = MIN(text.size, size - 4);
    for (size_t i = 0, bytes; i < used; i += bytes) {
        bytes = utf8_size(text.data + i, used - i);
        if (utf8_is_plain(text.data + i, bytes)) {
            memcpy(out + i, text.data + i, bytes);
        } else {
            bytes = 1;
            out[i] = '?';
        }
        if (out[i] == '"')
            out[i] = '\'';
    }
    if (used > 0 && out[used - 1] == '\\')
        out[used - 1] = '?';
    snprintf(out + used, 4, "%s", used < text.size ? "..." : "");
    return out;
}

static void line_write(struct audit *a, const char *words, int16_t err,
                       const struct events_row *row, struct slice text)
{
    char principal[NAME_SIZE], name[NAME_SIZE], change[CHANGE_SIZE + 4];
    struct log_file loud = {.component = log_here.component,
                            .component_size = log_here.component_size,
                            .level = LOG_LEVEL_INFO};
    log_write(LOG_LEVEL_INFO, a->always ? &loud : &log_here, words,
              "operation=%s result=%s address=" SLICE_FMT " principal=\"%s\" resource=" SLICE_FMT
              " name=\"%s\" change=\"%s\"",
              a->req != nullptr ? a->req->api->name : a->operation, error_name(err),
              SLICE_ARG(row->address), quotable(row->principal, principal, sizeof(principal)),
              SLICE_ARG(row->resource), quotable(row->subject, name, sizeof(name)),
              quotable(text, change, sizeof(change)));
}

/* Returns how much of the text goes into the next line. It ends after a pair if it can, and never
 * inside a character. */
static size_t line_size(struct slice text)
{
    size_t size = CHANGE_SIZE;
    if (text.size <= size)
        return text.size;
    const uint8_t *blank = memrchr(text.data + size / 2, ' ', size / 2);
    if (blank != nullptr)
        return (size_t)(blank - text.data) + 1;
    for (int i = 0; i < 3 && (text.data[size] & 0xc0) == 0x80; i++)
        size--;
    return size;
}

/* Nothing of a change is cut off. Otherwise a long part could hide those behind it. */
static void change_write(struct audit *a, const char *words, int16_t err,
                         const struct events_row *row)
{
    struct slice rest = row->new_value;
    do {
        size_t size = line_size(rest);
        line_write(a, words, err, row, slice_of(rest.data, size));
        words = "change continued";
        rest = size < rest.size ? slice_of(rest.data + size, rest.size - size) : SLICE("");
    } while (rest.size > 0);
    events_add(a->events, row);
}

static void result_write(struct audit *a, int16_t err, struct events_row row)
{
    char unsure[128];
    if (err == ERR_NONE && !a->unanswered) {
        change_write(a, "change made", err, &row);
    } else if (err == ERR_NONE || err == ERR_REQUEST_TIMED_OUT) {
        snprintf(unsure, sizeof(unsure), "perhaps " SLICE_FMT, SLICE_ARG(row.details));
        row.details = slice_from_text(unsure);
        change_write(a, "change not confirmed", ERR_REQUEST_TIMED_OUT, &row);
    } else if (a->refused++ < REFUSED_MAX) {
        line_write(a, "change refused", err, &row, row.new_value);
    }
}

void audit_change(struct events *e, const char *operation, enum error_code err,
                  const struct events_row *row)
{
    result_write(&(struct audit){.events = e, .operation = operation}, (int16_t)err, *row);
}

void audit_entry(struct audit *a, int16_t err, const char *resource, struct slice name,
                 const char *details)
{
    const struct principal *who = request_principal(a->req);
    char principal[NAME_SIZE];
    if (a->left_out > 0)
        audit_add(&a->change, "(%d more were refused)", a->left_out);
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
    result_write(a, err, row);
    buffer_deinit(&a->change);
    buffer_deinit(&a->before);
    *a = (struct audit){a->events, a->req, nullptr, a->kind, a->unanswered, .refused = a->refused};
}

void audit_request(struct events *e, struct request *req)
{
    int16_t key = req->header.api_key;
    /* These two wait for replicas after the change, and end when the client leaves. Every other
     * request gets its answer in any case, unless it has done nothing. */
    bool waits = key == API_DELETE_RECORDS || key == API_WRITE_TXN_MARKERS;
    bool answered = req->replied && !req->silent;
    if (req->out == nullptr || (!answered && !waits))
        return;
    struct audit a = {.events = e, .req = req, .unanswered = !answered};
    switch (key) {
#define AUDITED(name, api_key, its_kind)                                                           \
    case api_key:                                                                                  \
        a.kind = its_kind;                                                                         \
        audit_##name(&a, req->in, req->out);                                                       \
        break;
#include "broker/observe/audit/audit.def"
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

void audit_reading(const struct audit_reading *r)
{
    char user[NAME_SIZE], asked[CHANGE_SIZE];
    LOG_INFO("records read",
             "operation=%s address=" SLICE_FMT " principal=\"User:%s\" resource=topic "
             "name=\"" SLICE_FMT "\" asked=\"%s\"",
             r->operation, SLICE_ARG(r->address), quotable(r->user, user, sizeof(user)),
             SLICE_ARG(r->topic), quotable(r->asked, asked, sizeof(asked)));
}
