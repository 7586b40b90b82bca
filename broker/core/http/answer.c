/* An HTTP answer, whole or in pieces. */
#include "broker/core/http/answer.h"

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/keyvalq_struct.h>
#include <stdlib.h>
#include <zlib.h>

#include "proto/base/clock.h"

constexpr int GZIP_LEVEL = 1; /* metrics repeat themselves: more work makes them hardly smaller */
constexpr int GZIP_WINDOW = 15 + 16; /* 32 KiB, with gzip's header instead of zlib's */
constexpr int GZIP_MEMORY = 8;

struct answer {
    struct evhttp_request *req; /* NULL: the client is gone */
    struct answer_seat *seat;   /* likewise */
    struct event *go_on;        /* calls `more` from the event loop */
    void (*more)(void *arg);    /* NULL: no piece is under way */
    void *arg;
    bool head; /* the client wants no body */
    bool gzip;
    z_stream deflate;
    struct buffer packed;
};

static void on_go_on(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    struct answer *a = arg;
    void (*more)(void *arg) = a->more;
    a->more = nullptr;
    if (more != nullptr)
        more(a->arg);
}

struct answer *answer_new(struct evhttp_request *req, struct answer_seat *seat)
{
    struct answer *a = mem_zalloc(sizeof(*a));
    struct event_base *base = evhttp_connection_get_base(evhttp_request_get_connection(req));
    a->req = req;
    a->seat = seat;
    a->head = evhttp_request_get_command(req) == EVHTTP_REQ_HEAD;
    a->go_on = event_new(base, -1, 0, on_go_on, a);
    CHECK(a->go_on != nullptr);
    seat->answer = a;
    return a;
}

void answer_lose(struct answer *a)
{
    /* libevent frees the request with the connection, unless it has detached the request. */
    if (evhttp_request_get_connection(a->req) == nullptr)
        evhttp_request_free(a->req);
    a->req = nullptr;
    a->seat = nullptr;
    event_active(a->go_on, EV_TIMEOUT, 0);
}

/* Returns the request, which the caller ends, or NULL. */
static struct evhttp_request *answer_free(struct answer *a)
{
    struct evhttp_request *req = a->req;
    if (a->seat != nullptr) {
        a->seat->answer = nullptr;
        a->seat->since_ms = clock_monotonic_ms();
    }
    if (a->gzip)
        deflateEnd(&a->deflate);
    buffer_deinit(&a->packed);
    event_free(a->go_on);
    free(a);
    return req;
}

/* --- The request --- */

struct evhttp_request *answer_request(const struct answer *a)
{
    return a->req;
}

const char *answer_path(const struct answer *a)
{
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(a->req));
    return path != nullptr ? path : "";
}

const char *answer_asked(const struct answer *a, const char *header)
{
    return evhttp_find_header(evhttp_request_get_input_headers(a->req), header);
}

bool answer_asked_has(const struct answer *a, const char *header, const char *word)
{
    const char *value = answer_asked(a, header);
    return value != nullptr && strcasestr(value, word) != nullptr;
}

const struct tls_conn *answer_tls(const struct answer *a)
{
    return a->seat->tls;
}

const char *answer_method(const struct answer *a)
{
    switch (evhttp_request_get_command(a->req)) {
    case EVHTTP_REQ_GET:
    case EVHTTP_REQ_HEAD:
        return "GET";
    case EVHTTP_REQ_POST:
        return "POST";
    case EVHTTP_REQ_PUT:
        return "PUT";
    case EVHTTP_REQ_PATCH:
        return "PATCH";
    case EVHTTP_REQ_DELETE:
        return "DELETE";
    default:
        return "";
    }
}

struct http_client answer_client(const struct answer *a, struct arena *arena)
{
    struct buffer subject = {0};
    char *address;
    uint16_t port;
    evhttp_connection_get_peer(evhttp_request_get_connection(a->req), &address, &port);
    if (strncmp(address, "::ffff:", 7) == 0 && strchr(address, '.') != nullptr)
        address += 7; /* an IPv4 client of an IPv6 socket */
    struct http_client client = {.address = arena_text(arena, address),
                                 .peer = arena_printf(arena, "%s:%d", address, port)};
    if (answer_tls(a) != nullptr && tls_conn_subject(answer_tls(a), &subject))
        client.subject = arena_copy(arena, buffer_slice(&subject));
    buffer_deinit(&subject);
    return client;
}

bool answer_refuses_changes(struct answer *a)
{
    if (a->head || evhttp_request_get_command(a->req) == EVHTTP_REQ_GET)
        return false;
    answer_header(a, "Allow", "GET, HEAD");
    answer_text(a, HTTP_BADMETHOD, "This page can only be read.\n");
    return true;
}

/* --- Whole answers --- */

void answer_header(struct answer *a, const char *name, const char *value)
{
    if (a->req != nullptr)
        evhttp_add_header(evhttp_request_get_output_headers(a->req), name, value);
}

void answer_whole(struct answer *a, int status, const char *type, struct slice body)
{
    answer_header(a, "Content-Type", type);
    if (a->req != nullptr && !a->head && body.size > 0)
        CHECK(evbuffer_add(evhttp_request_get_output_buffer(a->req), body.data, body.size) == 0);
    struct evhttp_request *req = answer_free(a);
    if (req != nullptr)
        evhttp_send_reply(req, status, nullptr, nullptr);
}

static void body_free(const void *data, size_t size, void *charge)
{
    (void)size;
    free((void *)data);
    charge_end(charge);
    free(charge);
}

void answer_charged(struct answer *a, int status, const char *type, struct buffer *body,
                    struct charge *charge)
{
    if (!answer_is_pointless(a) && body->size > 0) {
        struct charge *kept = mem_alloc(sizeof(*kept));
        *kept = *charge;
        *charge = (struct charge){0};
        charge_correct(kept, body->size);
        CHECK(evbuffer_add_reference(evhttp_request_get_output_buffer(a->req), body->data,
                                     body->size, body_free, kept) == 0);
        *body = (struct buffer){0};
    }
    answer_whole(a, status, type, SLICE(""));
}

void answer_text(struct answer *a, int status, const char *text)
{
    answer_whole(a, status, "text/plain; charset=utf-8", slice_from_text(text));
}

/* --- Answers in pieces --- */

static void on_taken(struct evhttp_connection *connection, void *arg)
{
    (void)connection;
    const struct answer *a = arg;
    event_active(a->go_on, EV_TIMEOUT, 0);
}

void answer_start(struct answer *a, const char *type, bool gzip)
{
    a->gzip = gzip;
    answer_header(a, "Content-Type", type);
    if (gzip) {
        answer_header(a, "Content-Encoding", "gzip");
        CHECK(deflateInit2(&a->deflate, GZIP_LEVEL, Z_DEFLATED, GZIP_WINDOW, GZIP_MEMORY,
                           Z_DEFAULT_STRATEGY) == Z_OK);
    }
    if (a->req != nullptr)
        evhttp_send_reply_start(a->req, HTTP_OK, "OK");
}

/* Compresses the text into a->packed. */
static void pack(struct answer *a, const struct buffer *text, int flush)
{
    z_stream *z = &a->deflate;
    buffer_clear(&a->packed);
    z->next_in = text->data;
    z->avail_in = (unsigned)text->size;
    do {
        uInt room = (uInt)deflateBound(z, z->avail_in);
        z->next_out = buffer_reserve(&a->packed, room);
        z->avail_out = room;
        CHECK(deflate(z, flush) != Z_STREAM_ERROR);
        a->packed.size += room - z->avail_out;
    } while (z->avail_out == 0);
}

/* Returns the bytes to send. Compressed, a piece may have none. */
static struct evbuffer *piece(struct answer *a, struct buffer *text, int flush)
{
    struct evbuffer *out = evbuffer_new();
    CHECK(out != nullptr);
    if (a->gzip)
        pack(a, text, flush);
    const struct buffer *bytes = a->gzip ? &a->packed : text;
    CHECK(bytes->size == 0 || evbuffer_add(out, bytes->data, bytes->size) == 0);
    buffer_clear(text);
    return out;
}

void answer_send(struct answer *a, struct buffer *text, void (*more)(void *arg), void *arg)
{
    a->more = more;
    a->arg = arg;
    struct evbuffer *out = piece(a, text, Z_NO_FLUSH);
    if (answer_is_pointless(a) || evbuffer_get_length(out) == 0)
        event_active(a->go_on, EV_TIMEOUT, 0);
    else
        evhttp_send_reply_chunk_with_cb(a->req, out, on_taken, a);
    evbuffer_free(out);
}

bool answer_is_pointless(const struct answer *a)
{
    return a->req == nullptr || a->head;
}

void answer_end(struct answer *a, struct buffer *text)
{
    struct evbuffer *out = piece(a, text, Z_FINISH);
    struct evhttp_request *req = answer_free(a);
    if (req != nullptr) {
        evhttp_send_reply_chunk(req, out);
        evhttp_send_reply_end(req);
    }
    evbuffer_free(out);
}

void answer_abort(struct answer *a)
{
    struct evhttp_request *req = answer_free(a);
    if (req != nullptr)
        evhttp_connection_free(evhttp_request_get_connection(req));
}
