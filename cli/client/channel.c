/* Talks to one broker. */
#include "cli/client/channel.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/client/login.h"
#include "proto/base/clock.h"
#include "proto/client/exchange.h"
#include "proto/client/singly.h"
#include "proto/client/versions.h"
#include "proto/errors.h"
#include "proto/frame.h"
#include "proto/messages.h"

constexpr int READ_BYTES = 256 << 10;
constexpr int PROBE_MS = 3000;

/* --- bytes --- */

/* Translates the result of an OpenSSL call. Returns 0 for "try again later", or -errno. */
static int tls_result(struct channel *c, int returned)
{
    int error = SSL_get_error(c->ssl, returned);
    c->wants_write = error == SSL_ERROR_WANT_WRITE;
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
        return 0;
    if (error == SSL_ERROR_ZERO_RETURN)
        return -ECONNRESET;
    return error == SSL_ERROR_SYSCALL && errno != 0 ? -errno : -EPROTO;
}

/* Returns the number of bytes, 0 if the socket is not ready, or -errno. */
static ssize_t some_sent(struct channel *c, const uint8_t *data, size_t size)
{
    if (c->ssl != nullptr) {
        ERR_clear_error();
        errno = 0;
        int n = SSL_write(c->ssl, data, (int)MIN(size, (size_t)INT32_MAX));
        return n > 0 ? n : tls_result(c, n);
    }
    ssize_t n = send(c->fd, data, size, MSG_NOSIGNAL);
    return n >= 0 ? n : errno == EAGAIN || errno == EINTR ? 0 : -errno;
}

static ssize_t some_received(struct channel *c, uint8_t *data, size_t size)
{
    if (c->ssl != nullptr) {
        ERR_clear_error();
        errno = 0;
        int n = SSL_read(c->ssl, data, (int)MIN(size, (size_t)INT32_MAX));
        return n > 0 ? n : tls_result(c, n);
    }
    ssize_t n = recv(c->fd, data, size, 0);
    if (n == 0)
        return -ECONNRESET;
    return n > 0 ? n : errno == EAGAIN || errno == EINTR ? 0 : -errno;
}

short channel_events(const struct channel *c)
{
    return c->wants_write || c->sent < c->out.size ? POLLIN | POLLOUT : POLLIN;
}

int channel_turn(struct channel *c)
{
    while (c->sent < c->out.size) {
        ssize_t n = some_sent(c, c->out.data + c->sent, c->out.size - c->sent);
        if (n == 0 && c->behind > 0)
            break; /* an earlier request may have its answer */
        if (n <= 0)
            return (int)n;
        c->sent += (size_t)n;
        c->moved_ms = clock_monotonic_ms();
    }
    while (c->expected == 0 || c->in.size < c->expected) {
        size_t left = (c->expected == 0 ? (size_t)FRAME_LENGTH_SIZE : c->expected) - c->in.size;
        left = MIN(left, (size_t)READ_BYTES);
        ssize_t n = some_received(c, buffer_reserve(&c->in, left), left);
        if (n <= 0)
            return (int)n;
        c->in.size += (size_t)n;
        c->moved_ms = clock_monotonic_ms();
        if (c->expected == 0 && c->in.size == FRAME_LENGTH_SIZE) {
            uint64_t size = wire_load(c->in.data, FRAME_LENGTH_SIZE);
            if (size > ANSWER_SIZE_MAX || size < 4)
                return -EBADMSG;
            c->expected = size + FRAME_LENGTH_SIZE;
        }
    }
    return 1;
}

/* --- requests --- */

static void encode(struct channel *c, const void *in)
{
    struct exchange e = {c->api->key, c->version, ++c->correlation_id};
    buffer_clear(&c->out);
    c->sent = 0;
    exchange_encode(&e, SLICE("millrace"), in, &c->out);
}

void channel_send(struct channel *c, int16_t api_key, int16_t version, const void *in)
{
    c->api = api_find(api_key);
    c->version = version;
    CHECK(c->api != nullptr);
    buffer_clear(&c->in);
    c->expected = 0;
    c->behind = 0;
    c->moved_ms = clock_monotonic_ms();
    encode(c, in);
}

bool channel_has_sent(const struct channel *c)
{
    return c->sent == c->out.size;
}

void channel_send_behind(struct channel *c, int16_t api_key, int16_t version, const void *in)
{
    if (c->api == nullptr) {
        channel_send(c, api_key, version, in);
        return;
    }
    CHECK(c->api->key == api_key && c->version == version && channel_has_sent(c));
    c->behind++;
    encode(c, in);
}

static int decode(struct channel *c, struct slice frame, struct arena *arena, void *out)
{
    struct exchange e = {c->api->key, c->version, c->correlation_id - c->behind};
    if (c->behind > 0) {
        c->behind--;
        c->in.size = c->expected = 0; /* the bytes stay until the next turn */
    } else {
        c->api = nullptr;
    }
    frame = slice_of(frame.data + FRAME_LENGTH_SIZE, frame.size - FRAME_LENGTH_SIZE);
    return exchange_decode(&e, frame, arena, out);
}

int channel_answer(struct channel *c, struct arena *arena, void *out)
{
    return decode(c, buffer_slice(&c->in), arena, out);
}

/* Waits until the socket is ready, at most until the deadline. 0 or -errno. */
static int await(const struct channel *c, short events, int64_t deadline_ms)
{
    struct pollfd p = {.fd = c->fd, .events = events};
    int64_t left = deadline_ms - clock_monotonic_ms();
    int n = left > 0 ? poll(&p, 1, (int)left) : 0;
    return n > 0 ? 0 : n == 0 ? -ETIMEDOUT : -errno;
}

static int ask(struct channel *c, int16_t api_key, int16_t version, const void *in,
               struct arena *arena, void *out, int64_t timeout_ms)
{
    int rc;
    channel_send(c, api_key, version, in);
    while ((rc = channel_turn(c)) == 0) {
        rc = await(c, channel_events(c), c->moved_ms + timeout_ms);
        if (rc < 0)
            return rc;
    }
    /* The answer points into the frame, which therefore lives as long as the arena. */
    return rc > 0 ? decode(c, arena_copy(arena, buffer_slice(&c->in)), arena, out) : rc;
}

static bool is_closed(int rc)
{
    return rc == -ECONNRESET || rc == -EPIPE || rc == -EPROTO;
}

/* Whether this new connection answers a request of Kafka, and is then closed at one of ours that
 * changes nothing. A broker that wants a login, or that went down, does not answer the first. */
static bool passes_only_kafka(struct channel *c)
{
    struct metadata_request kafkas = {0};
    struct metadata_response brokers;
    struct cluster_status_request ours = {.restart_of = -1, .brief = true};
    struct cluster_status_response status;
    struct arena *arena = &c->versions_arena;
    int16_t version = channel_version(c, API_METADATA, INT16_MAX);
    return version > 0 && ask(c, API_METADATA, version, &kafkas, arena, &brokers, PROBE_MS) == 0 &&
           is_closed(ask(c, API_CLUSTER_STATUS, 0, &ours, arena, &status, PROBE_MS));
}

/* Proxies that read the protocol close the connection at a request that they do not know. If that
 * is what closed `c`, it gets a new connection. */
static bool proxy_find(struct channel *c)
{
    struct channel *probe = nullptr, *fresh = nullptr;
    struct login_rules rules = c->rules;
    struct buffer why = {0};
    rules.connect_ms = MIN(rules.connect_ms, PROBE_MS);
    if (channel_open(&rules, c->host, c->port, &probe, &why) == 0 && passes_only_kafka(probe) &&
        channel_open(&c->rules, c->host, c->port, &fresh, &why) == 0) {
        /* Callers may point to the host and to the versions, so only the socket is exchanged. */
        struct channel closed = *c;
        c->fd = fresh->fd;
        c->ssl = fresh->ssl;
        c->api = nullptr;
        c->wants_write = false;
        c->behind_proxy = true;
        fresh->fd = closed.fd;
        fresh->ssl = closed.ssl;
    }
    channel_close(probe);
    channel_close(fresh);
    buffer_deinit(&why);
    return c->behind_proxy;
}

int channel_ask(struct channel *c, int16_t api_key, int16_t version, const void *in,
                struct arena *arena, void *out, int64_t timeout_ms)
{
    bool is_own = api_key >= FIRST_OWN_KEY;
    if (is_own && c->behind_proxy)
        return -ENOTSUP;
    int rc = ask(c, api_key, version, in, arena, out, timeout_ms);
    return is_own && is_closed(rc) && c->versions != nullptr && proxy_find(c) ? -ENOTSUP : rc;
}

const char *channel_error(int rc)
{
    return rc != -ENOTSUP ? strerror(-rc)
                          : "a proxy passes only Kafka's requests, not Millrace's own. For those, "
                            "connect to a broker directly";
}

int channel_ask_any(struct channel *c, int16_t api_key, int16_t version, const void *in,
                    struct arena *arena, void *out, int64_t timeout_ms)
{
    int32_t count;
    if (version > singly_version(api_key))
        return channel_ask(c, api_key, version, in, arena, out, timeout_ms);
    const void **each = singly_split(api_key, in, arena, &count);
    for (int32_t i = 0; i < count; i++) {
        void *answer = arena_need(arena, api_find(api_key)->response.struct_size);
        int rc = channel_ask(c, api_key, version, each[i], arena, answer, timeout_ms);
        if (rc < 0)
            return rc;
        each[i] = answer;
    }
    singly_join(api_key, in, each, arena, out);
    return 0;
}

int channel_level(const struct channel *c)
{
    return versions_level(c->versions);
}

int16_t channel_version(const struct channel *c, int16_t api_key, int16_t version_max)
{
    if (c->behind_proxy && api_key >= FIRST_OWN_KEY)
        return -1;
    return c->versions != nullptr ? versions_choose(c->versions, api_key, version_max) : -1;
}

/* --- connecting --- */

/* Connects to one address. 0 or -errno. */
static int connect_to(struct channel *c, const struct addrinfo *a, int64_t deadline_ms)
{
    int one = 1, error = 0;
    socklen_t size = sizeof(error);
    c->fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (c->fd < 0)
        return -errno;
    setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    int rc = connect(c->fd, a->ai_addr, a->ai_addrlen) == 0 ? 0 : -errno;
    if (rc == -EINPROGRESS)
        rc = await(c, POLLOUT, deadline_ms);
    if (rc == 0 && getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0)
        rc = -error;
    if (rc < 0) {
        close(c->fd);
        c->fd = -1;
    }
    return rc;
}

static int connect_any(struct channel *c, int64_t deadline_ms, struct buffer *why)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = nullptr;
    char port[16];
    snprintf(port, sizeof(port), "%d", c->port);
    int rc = getaddrinfo(c->host, port, &hints, &found);
    if (rc != 0) {
        buffer_printf(why, "the name cannot be resolved: %s", gai_strerror(rc));
        return -EHOSTUNREACH;
    }
    rc = -EHOSTUNREACH;
    for (const struct addrinfo *a = found; a != nullptr && rc < 0; a = a->ai_next)
        rc = connect_to(c, a, deadline_ms);
    freeaddrinfo(found);
    if (rc < 0)
        buffer_printf(why, "%s", strerror(-rc));
    return rc;
}

static int encrypt(const struct login_rules *r, struct channel *c, int64_t deadline_ms,
                   struct buffer *why)
{
    int n, rc = 0;
    c->ssl = tls_connect_ssl(r->tls, c->fd, c->host);
    SSL_set_cert_cb(c->ssl, r->certificate_wanted, r->arg);
    while (rc == 0 && (n = SSL_connect(c->ssl)) != 1) {
        rc = tls_result(c, n);
        if (rc == 0)
            rc = await(c, c->wants_write ? POLLOUT : POLLIN, deadline_ms);
    }
    if (rc == 0)
        return 0;
    long check = SSL_get_verify_result(c->ssl);
    unsigned long error = ERR_peek_last_error();
    const char *reason = error != 0 ? ERR_reason_error_string(error) : nullptr;
    if (check != X509_V_OK)
        buffer_printf(why, "its certificate is not trusted: %s%s",
                      X509_verify_cert_error_string(check),
                      check == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
                              check == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
                              check == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY
                          ? ". --ca FILE names the authority to trust"
                          : "");
    else
        buffer_printf(why, "no TLS: %s", reason != nullptr ? reason : strerror(-rc));
    return rc;
}

/* The broker's TLS alert says more, but often it is lost when the connection is closed. */
static const char *reason_to_close(const struct channel *c)
{
    if (c->ssl == nullptr)
        return "If it wants TLS, add --tls";
    if (SSL_get_certificate(c->ssl) != nullptr)
        return "Perhaps it does not trust this certificate";
    return "If it wants a certificate, add --cert FILE. A password may need another port";
}

/* Asks which versions the broker knows. This is the first request of each connection. */
static int versions_ask(const struct login_rules *r, struct channel *c, struct buffer *why)
{
    /* Brokers answer version 1 even while they load their logs (request_gate.c). */
    struct api_versions_request in = {.client_software_name = SLICE("millrace-cli"),
                                      .client_software_version =
                                          r->awaits_start ? SLICE("2") : SLICE("1")};
    struct api_versions_response *out = arena_need(&c->versions_arena, sizeof(*out));
    int rc = channel_ask(c, API_API_VERSIONS, 3, &in, &c->versions_arena, out, r->connect_ms);
    if (rc == 0 && out->error_code == ERR_NONE) {
        c->versions = out;
        return 0;
    }
    if (rc == -EBADMSG)
        buffer_printf(why, "it does not speak Kafka's protocol%s",
                      r->tls == nullptr ? ", or only with TLS" : "");
    else if (is_closed(rc))
        buffer_printf(why, "it closed the connection. %s", reason_to_close(c));
    else if (rc < 0)
        buffer_printf(why, "%s", strerror(-rc));
    else
        buffer_printf(why, "it refused the first request: %s", error_name(out->error_code));
    return rc < 0 ? rc : -EPROTO;
}

constexpr int HELD_MS_MIN = 1500;

int channel_open(const struct login_rules *r, const char *host, int32_t port, struct channel **out,
                 struct buffer *why)
{
    int64_t deadline_ms = clock_monotonic_ms() + r->connect_ms;
    struct channel *c = mem_zalloc(sizeof(*c));
    *c = (struct channel){.host = mem_strdup(host), .port = port, .fd = -1, .rules = *r};
    arena_init(&c->versions_arena, 0);
    int rc = connect_any(c, deadline_ms, why);
    int64_t connected_ms = clock_monotonic_ms();
    size_t said = why->size;
    if (rc == 0 && r->tls != nullptr)
        rc = encrypt(r, c, deadline_ms, why);
    if (rc == 0)
        rc = versions_ask(r, c, why);
    if (is_closed(rc) && clock_monotonic_ms() - connected_ms >= HELD_MS_MIN) {
        why->size = said;
        buffer_printf(why, "it took the connection, and closed it later without an answer");
        rc = -ETIMEDOUT;
    }
    if (rc == 0 && r->sasl != nullptr)
        rc = login(r, c, why);
    if (rc < 0) {
        channel_close(c);
        return rc;
    }
    *out = c;
    return 0;
}

void channel_close(struct channel *c)
{
    if (c == nullptr)
        return;
    SSL_free(c->ssl);
    if (c->fd >= 0)
        close(c->fd);
    arena_deinit(&c->versions_arena);
    buffer_deinit(&c->out);
    buffer_deinit(&c->in);
    free(c->host);
    free(c);
}
