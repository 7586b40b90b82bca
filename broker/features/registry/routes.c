/* Finds a request's route, checks what all routes need, and writes errors. */
#include "broker/features/registry/routes.h"

#include <stdarg.h>
#include <stdio.h>

#include "broker/core/http/url.h"
#include "proto/base/utf8.h"
#include "proto/text/text_file.h"

constexpr int BODY_MEMORY_MAX = 16 << 20;
constexpr int BODY_DEPTH_MAX = 32;
constexpr int MESSAGE_SIZE = 8192;

static const struct registry_route {
    const char *method, *pattern;
    void (*run)(struct decision *d);
    enum acl_operation right;
    const char *operation;
} TABLE[] = {
#define ROUTE(method, pattern, name, ...) {method, pattern, registry_##name, __VA_ARGS__},
#include "broker/features/registry/routes.def"
};

bool decision_fail(struct decision *d, int code, const char *fmt, ...)
{
    char message[MESSAGE_SIZE];
    va_list args;
    if (d->code != 0)
        return false;
    va_start(args, fmt);
    vsnprintf(message, sizeof(message), fmt, args);
    va_end(args);
    d->code = code;
    d->message = arena_text(&d->arena, message);
    /* These refusals tell of the state, and clients take them as final. An inherited setting is
     * no such case: tools ask for those of all subjects, and each would cost a commit. */
    bool missing = code / 100 == 404 && code != REGISTRY_NO_LEVEL && code != REGISTRY_NO_MODE;
    d->needs_newest |= missing || code == REGISTRY_INCOMPATIBLE || code == REGISTRY_NOT_PERMITTED ||
                       code == REGISTRY_REFERENCED;
    return false;
}

int decision_seal(struct decision *d)
{
    struct buffer shown = {0};
    if (d->code == 0)
        return 200;
    text_show(&shown, d->message, true); /* it may repeat any bytes of the request */
    buffer_deinit(&d->out);
    json_open(&d->out, '{');
    json_key_number(&d->out, "error_code", d->code);
    json_key_text(&d->out, "message", buffer_slice(&shown));
    json_close(&d->out, '}');
    buffer_deinit(&shown);
    return d->code < 1000 ? d->code : d->code / 100;
}

void decision_deinit(struct decision *d)
{
    image_unref(d->img);
    arena_deinit(&d->arena);
    charge_end(&d->memory);
    permits_free(d->permits);
    buffer_deinit(&d->out);
    buffer_deinit(&d->command);
    buffer_deinit(&d->body_text);
}

/* A base URL with a slash at its end makes clients send two. */
static struct slice without_slashes(struct slice path)
{
    while (path.size > 0 && path.data[0] == '/')
        path = slice_of(path.data + 1, path.size - 1);
    return path;
}

struct slice decision_prefix_of(struct decision *d, struct slice context)
{
    if (context.data[0] != ':')
        context = arena_printf(&d->arena, ":%s" SLICE_FMT ":", context.data[0] == '.' ? "" : ".",
                               SLICE_ARG(context));
    return subject_prefix(decision_qualify(d, context, SLICE("")));
}

/* Takes "contexts/NAME/" off the path. */
static struct slice context_take(struct decision *d, struct slice path)
{
    struct slice rest = path, first, name;
    if (!slice_next(&rest, '/', &first) || !slice_equals_text(first, "contexts") ||
        !slice_next(&rest, '/', &name) || name.size == 0 || slice_is_null(rest))
        return path;
    d->subject = d->prefix =
        decision_prefix_of(d, url_match(&d->arena, "{name}", name)->first->text);
    d->has_context = true;
    return without_slashes(rest);
}

static const struct registry_route *route_find(struct decision *d, struct slice path)
{
    bool known = false;
    FOR_EACH (route, TABLE, ARRAY_COUNT(TABLE)) {
        d->path = url_match(&d->arena, route->pattern, path);
        if (d->path != nullptr && strcmp(route->method, d->request->method) == 0)
            return route;
        known |= d->path != nullptr;
    }
    if (known)
        decision_fail(d, 405, "This route does not support this HTTP method.");
    else
        decision_fail(d, 404, "The schema registry has no route /" SLICE_FMT ".", SLICE_ARG(path));
    return nullptr;
}

static void subject_read(struct decision *d)
{
    const struct json *subject = json_get(d->path, "subject");
    const struct json *name = subject != nullptr ? subject : json_get(d->path, "scope");
    if (name != nullptr)
        d->subject = decision_qualify(d, name->text, d->prefix);
    if (slice_equals_text(d->subject, ":.__GLOBAL:")) /* Confluent's name for all contexts */
        d->subject = SLICE("");
    if (subject != nullptr && subject_plain(d->subject).size == 0)
        decision_fail(d, REGISTRY_BAD_SUBJECT, "This is a context. Write :.context:subject.");
}

static void body_read(struct decision *d)
{
    size_t stop = 0;
    struct slice text = d->request->body; /* curl sends a file as its editor has saved it */
    if (text.size > 0 && text_decode(text, &d->body_text) == nullptr)
        text = buffer_slice(&d->body_text);
    d->body = json_read_strict(&d->arena, text, BODY_DEPTH_MAX, &stop);
    if (d->body == nullptr || d->body->kind != JSON_MAP)
        decision_fail(d, 400, "The body must be a JSON object. It was read up to byte %zu.", stop);
}

void decision_make(struct decision *d)
{
    const struct registry_request *request = d->request;
    struct slice query = request->target, path = SLICE("");
    arena_init(&d->arena, BODY_MEMORY_MAX);
    slice_next(&query, '?', &path);
    d->query = url_query(&d->arena, query);
    d->subject = d->prefix = d->change = SLICE("");
    path = context_take(d, without_slashes(path));
    if (path.size == 0) {
        buffer_printf(&d->out, "{}");
        return;
    }
    const struct registry_route *route = route_find(d, path);
    if (route == nullptr)
        return;
    if (d->r->access != nullptr && !request->mirrors) {
        struct principal *who = principal_new(request->user, -1);
        d->permits = permits_new(d->r->access, who, request->address, false);
        permits_add_groups(d->permits, d->r->access, request->groups);
        free(who);
    }
    subject_read(d);
    if (d->code != 0 || (route->right != 0 && !decision_needs(d, d->subject, route->right)))
        return;
    d->operation = route->operation;
    if (strcmp(route->method, "POST") == 0 || strcmp(route->method, "PUT") == 0)
        body_read(d);
    if (d->code == 0)
        route->run(d);
}
