/* See client.h. */
#include "broker/features/schema_client/client.h"

#include <stdarg.h>
#include <stdio.h>

#include "broker/core/access/oauth/form.h"

constexpr int TREE_BYTES_MAX = 128 << 20;
#define NO_REGISTRY "Is this the address of a schema registry?"

struct slice sr_text(const struct json *map, const char *key)
{
    const struct json *value = map != nullptr ? json_get(map, key) : nullptr;
    return value != nullptr && value->kind == JSON_STRING ? value->text : SLICE_NULL;
}

int32_t sr_number(const struct json *map, const char *key)
{
    const struct json *value = map != nullptr ? json_get(map, key) : nullptr;
    int64_t number;
    return value != nullptr && slice_to_number(value->text, 0, INT32_MAX, &number) ? (int32_t)number
                                                                                   : -1;
}

bool sr_fail(struct sr_session *s, int status, const char *fmt, ...)
{
    char text[2048];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    s->status = status;
    s->why = arena_text(s->arena, text);
    return false;
}

bool sr_is_passing(int status)
{
    return status == 0 || status == 408 || status == 429 || (status >= 500 && status != 501);
}

const struct json *sr_ask(struct sr_session *s, struct sr_request request)
{
    struct buffer body = {0};
    s->status = s->client.ask(s->client.arg, &request, &body);
    struct slice text = arena_copy(s->arena, buffer_slice(&body));
    buffer_deinit(&body);
    s->arena->limit_bytes = s->arena->used_bytes + TREE_BYTES_MAX;
    const struct json *answer = json_read(s->arena, s->status == 204 ? SLICE("{}") : text);
    s->arena->limit_bytes = 0;
    s->code = MAX(sr_number(answer, "error_code"), 0);
    s->why = s->status == 0 ? text : sr_text(answer, "message");
    if (s->status / 100 == 2 && answer != nullptr) {
        s->status = SR_OK;
        return answer;
    }
    if (s->status / 100 == 2)
        sr_fail(s, SR_UNUSABLE, "The answer is not JSON. " NO_REGISTRY);
    else if (s->why.size == 0 || (s->status == SR_NOT_FOUND && s->code == 0))
        sr_fail(s, s->status, "The server answered with status %d.%s", s->status,
                s->status == SR_NOT_FOUND || s->status < 400 ? " " NO_REGISTRY : "");
    return nullptr;
}

const struct json *sr_get(struct sr_session *s, enum json_kind kind, const char *path)
{
    const struct json *answer = sr_ask(s, (struct sr_request){"GET", path, SLICE_NULL});
    if (answer == nullptr || answer->kind == kind)
        return answer;
    sr_fail(s, SR_UNUSABLE, "The answer to %s has another form. " NO_REGISTRY, path);
    return nullptr;
}

const char *sr_path(struct sr_session *s, const char *before, struct slice name, const char *fmt,
                    ...)
{
    struct buffer escaped = {0};
    char rest[128];
    va_list args;
    va_start(args, fmt);
    vsnprintf(rest, sizeof(rest), fmt, args);
    va_end(args);
    /* In a path these two would mean a folder. */
    if (slice_equals_text(name, ".") || slice_equals_text(name, ".."))
        buffer_append(&escaped, "%2E%2E", 3 * name.size);
    else
        form_escape(&escaped, name);
    struct slice path = arena_printf(s->arena, "%s" SLICE_FMT "%s", before,
                                     SLICE_ARG(buffer_slice(&escaped)), rest);
    buffer_deinit(&escaped);
    return (const char *)path.data;
}
