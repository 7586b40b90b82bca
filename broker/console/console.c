/* Admits requests on the HTTP thread, and gives each call a thread. */
#include "broker/console/console.h"

#include <event2/buffer.h>
#include <strings.h>
#include <unistd.h>

#include "broker/console/arguments.h"
#include "broker/console/ask.h"
#include "broker/console/files.h"
#include "broker/console/login.h"
#include "broker/core/access/principal.h"
#include "broker/core/cluster/wiring.h"
#include "broker/core/http/guard.h"
#include "broker/core/http/url.h"

#define PREFIX "/api/v1/"
constexpr int STOP_LOOK_US = 2000;
#define POLICY                                                                                     \
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "                \
    "img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'; form-action 'self'"

static struct call *call_new(struct console *console, struct answer *a)
{
    struct call *c = mem_zalloc(sizeof(*c));
    *c =
        (struct call){.console = console, .parts = &console->parts, .answer = a, .status = HTTP_OK};
    arena_init(&c->arena, 0);
    sem_init(&c->woken, 0, 0);
    struct http_client client = answer_client(a, &c->arena);
    c->address = client.address;
    c->peer = client.peer;
    c->subject = client.subject;
    c->cookies = arena_text(&c->arena, answer_asked(a, "Cookie"));
    c->authorization = arena_text(&c->arena, answer_asked(a, "Authorization"));
    c->secure = answer_tls(a) != nullptr || answer_asked_has(a, "X-Forwarded-Proto", "https");
    c->wants_gzip = answer_asked_has(a, "Accept-Encoding", "gzip");
    c->wants_stream = answer_asked_has(a, "Accept", "application/x-ndjson");
    return c;
}

/* --- Admission --- */

/* The checks for both pages and API. Behind a proxy on this machine, remote clients seem to come
 * from loopback. So a forwarded request does not count as local. */
static bool is_welcome(struct call *c)
{
    const struct answer *a = c->answer;
    bool local = guard_is_loopback((const char *)c->address.data) &&
                 answer_asked(a, "Forwarded") == nullptr &&
                 answer_asked(a, "X-Forwarded-For") == nullptr &&
                 answer_asked(a, "X-Forwarded-Proto") == nullptr;
    const char *refusal = login_refusal(c, local);
    if (refusal != nullptr)
        return call_refuse(c, 403, ERR_POLICY_VIOLATION, refusal);
    if (!guard_host_is_ours(answer_asked(a, "Host"), (const char *)c->console->hosts.data))
        return call_refuse(c, 421, ERR_POLICY_VIOLATION,
                           "This node does not know this host name. Add it to http.allowed.hosts.");
    return true;
}

static bool route_find(struct call *c)
{
    struct slice path = slice_from_text(answer_path(c->answer) + strlen(PREFIX)),
                 others = SLICE("");
    FOR_EACH (route, ROUTES, ROUTES_COUNT) {
        c->route = route;
        c->path = url_match(&c->arena, route->pattern, path);
        if (c->path == nullptr)
            continue;
        if (strcmp(route->method, answer_method(c->answer)) == 0)
            return true;
        others = arena_printf(&c->arena, SLICE_FMT ", %s", SLICE_ARG(others), route->method);
    }
    if (others.size == 0)
        return call_fail(c, ERR_RESOURCE_NOT_FOUND,
                         "There is no such route. " PREFIX "openapi.json lists them.");
    c->header = "Allow";
    c->header_value = (const char *)others.data + 2;
    return call_refuse(c, HTTP_BADMETHOD, ERR_INVALID_REQUEST,
                       "This route does not support this HTTP method.");
}

static bool admit(struct call *c)
{
    const struct answer *a = c->answer;
    struct evhttp_request *req = answer_request(a);
    struct evbuffer *body = evhttp_request_get_input_buffer(req);
    size_t size = evbuffer_get_length(body);
    const char *type = answer_asked(a, "Content-Type");
    if (guard_is_cross_site(answer_asked(a, "Sec-Fetch-Site"), answer_asked(a, "Origin"),
                            answer_asked(a, "Host")))
        return call_refuse(c, 403, ERR_POLICY_VIOLATION, "Cross-origin requests are not allowed.");
    if (!route_find(c))
        return false;
    if (c->route->changes && c->console->read_only)
        return call_refuse(c, 403, ERR_POLICY_VIOLATION,
                           "This console is read-only: http.console=read.");
    if ((size > 0 || (type != nullptr && c->route->changes)) && !guard_is_json(type))
        return call_refuse(c, 415, ERR_INVALID_REQUEST,
                           "Send JSON, with Content-Type: application/json.");
    if (c->console->calls - c->console->streams >= CALLS_MAX)
        return call_fail(c, ERR_THROTTLING_QUOTA_EXCEEDED, "The console is busy. Try again.");
    /* While a node replays its log, it may have old passwords and old ACLs. */
    c->img = quorum_image(c->parts->quorum);
    if (c->img != nullptr && wiring_is_complete(c->parts->wiring, c->img))
        c->console->joined = true;
    if (!c->console->joined)
        return call_fail(c, ERR_BROKER_NOT_AVAILABLE, "This node has not reached its cluster yet.");
    uint8_t *text = arena_need(&c->arena, size);
    evbuffer_remove(body, text, size);
    c->body_text = slice_of(text, size);
    c->query = url_query(&c->arena,
                         slice_from_text(evhttp_uri_get_query(evhttp_request_get_evhttp_uri(req))));
    return true;
}

/* --- Calls --- */

static void call_done(void *arg)
{
    thread_assert(&NET);
    struct call *c = arg;
    struct console *console = c->console;
    pthread_join(c->thread, nullptr); /* the thread ends right after posting this */
    call_finish(c);
    console->calls--;
}

static bool turn_take(struct call *c)
{
    return charge_set(&c->turn, principal_payer(c->console->turns, c->user, c->address), 1) ||
           call_fail(c, ERR_THROTTLING_QUOTA_EXCEEDED,
                     "You have too many calls under way on this node. Try again.");
}

static void call_run(void *arg)
{
    struct call *c = arg;
    if (login_check(c) && turn_take(c) && arguments_check(c))
        c->route->run(c);
    login_leave(c);
    call_seal(c);
    net_call(c->parts->thread, call_done, c);
}

void console_serve(struct console *console, struct answer *a)
{
    const struct web_file *file = files_find(answer_path(a));
    if (file == nullptr && strncmp(answer_path(a), PREFIX, strlen(PREFIX)) != 0) {
        answer_text(a, HTTP_NOTFOUND, "There is no such page.\n");
        return;
    }
    answer_header(a, "Content-Security-Policy", POLICY);
    answer_header(a, "X-Content-Type-Options", "nosniff");
    answer_header(a, "Cross-Origin-Resource-Policy", "same-origin");
    answer_header(a, "Referrer-Policy", "same-origin");
    struct call *c = call_new(console, a);
    if (is_welcome(c) && file != nullptr) {
        files_serve(file, a);
        call_free(c);
        return;
    }
    if (call_ok(c) && admit(c) &&
        thread_start(&c->thread, &BACKGROUND, "console", call_run, c) == 0) {
        console->calls++;
        return;
    }
    call_fail(c, ERR_THROTTLING_QUOTA_EXCEEDED, "This node cannot start another thread.");
    call_seal(c);
    call_finish(c);
}

void console_disconnect(struct console *console, struct slice user)
{
    logins_end(console->logins, user);
}

/* --- Start and stop --- */

struct console *console_start(const struct console_parts *parts)
{
    struct console *console = mem_zalloc(sizeof(*console));
    console->parts = *parts;
    console->read_only = strcasecmp(config_text(parts->config, CONFIG_HTTP_CONSOLE), "full") != 0;
    console->logins = logins_new(parts);
    console->lines = lines_new();
    console->turns = budget_new("calls", CALLS_MAX);
    console->seats = budget_new("streams", STREAMS_MAX);
    http_hosts(parts->config, &parts->config->http, &console->hosts);
    return console;
}

static void stop_run(void *arg)
{
    thread_assert(&NET);
    struct console *console = arg;
    console->stopping = true;
    lines_close(console->lines);
}

void console_stop(struct console *console)
{
    if (console == nullptr)
        return;
    net_call_wait(console->parts.thread, stop_run, console);
    while (console->calls > 0)
        usleep(STOP_LOOK_US);
    lines_free(console->lines);
    budget_free(console->turns);
    budget_free(console->seats);
    logins_free(console->logins);
    buffer_deinit(&console->hosts);
    free(console);
}
