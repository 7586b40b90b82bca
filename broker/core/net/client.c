/* Connects, sends requests, and matches the answers to them. */
#include "broker/core/net/client.h"

#include <errno.h>
#include <event2/buffer.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/core/net/read_ahead.h"
#include "broker/core/net/resolve.h"
#include "broker/core/net/tls.h"
#include "coord/quorum/hosts.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant_world.h"
#include "proto/base/tcp_options.h"
#include "proto/base/wakeup.h"
#include "proto/client/exchange.h"
#include "proto/text/address.h"

constexpr unsigned ANSWER_BYTES_MAX = 256u << 20;
constexpr unsigned ARENA_GROWTH_MAX = 64u;
constexpr int PROBE_S = 3; /* so soon after its restart, a foreign machine refuses a connection */
constexpr int CONNECT_MS_MAX = 1000; /* the limit for one address while there are others to try */
/* No event tells that the peer has acknowledged bytes. So a large request is watched. */
constexpr size_t TURN_BYTES = 256 << 10; /* of answers; then other connections have their turn */
constexpr int LARGE_BYTES = 16384;
constexpr int UPLOAD_LOOK_MS = 100;
/* Correlation ids start shortly before their largest value and then continue at 0. So every
 * connection soon has this overflow, and an error there is found in tests, not after months. */
constexpr int32_t CORRELATION_FIRST = INT32_MAX - 99;

struct client_call {
    struct list link;
    struct exchange exchange;
    int64_t sent_ms, timeout_ms;
    int64_t upload_end; /* client.queued after a large request; 0: it is small, or has arrived */
    bool (*goes_on)(const void *response); /* NULL: it has exactly one answer */
    client_answered *answered;
    void *arg;
};

struct client {
    struct net_thread *thread;
    char *host;
    int32_t port;
    char *client_id;
    struct tls *tls;         /* NULL: plain connections */
    struct tls_conn *secure; /* of the current connection; NULL until it is connected */
    bool without_tls;        /* TLS is optional, and this address does not speak it */
    bool complained;         /* a failure was logged; the next one is logged only after a success */
    bool silent;             /* no failure is logged */
    char reason[200];        /* of the last failure of TLS */
    int fd;                  /* -1: not connected */
    bool connecting;
    bool foreign, urgent;
    bool has_name; /* the host is no numeric address */
    struct socket_buffers buffers;
    struct resolve *resolving; /* the look-up of the host's name */
    const char *lookup_error;  /* constant text: why this connection has no address */
    struct addresses addresses;
    int address_next;            /* the next address to try */
    int64_t connect_deadline_ms; /* then the next address is tried, if there is one */
    struct event *readable;
    struct event *writable;
    struct event *timer;
    struct evbuffer *output;
    int64_t queued;    /* bytes of all requests */
    int64_t delivered; /* those that the peer had acknowledged at the last look */
    int64_t moved_ms;  /* when a part of an answer or of a large request last arrived */
    struct list calls; /* in the order in which they were sent */
    int32_t next_correlation;
    struct read_ahead ahead;
    uint8_t head[4];
    size_t head_size;
    uint8_t *frame;
    size_t frame_size;
    size_t frame_got;
    int64_t frame_began_ms;
    int last_error;          /* for client_error() */
    int pending_error;       /* connecting failed at once; the timer reports it */
    void (*lost)(void *arg); /* may be NULL */
    void *lost_arg;
    bool freed;
    int depth; /* number of callbacks on the stack */
};

static void on_readable(evutil_socket_t fd, short what, void *arg);
static void on_writable(evutil_socket_t fd, short what, void *arg);

static void socket_close(struct client *c)
{
    if (c->fd < 0)
        return;
    event_free(c->readable);
    event_free(c->writable);
    c->readable = c->writable = nullptr;
    tls_conn_free(c->secure);
    c->secure = c->ahead.tls = nullptr;
    close(c->fd);
    c->fd = -1;
    c->connecting = false;
}

static void disconnect(struct client *c)
{
    thread_assert(&NET);
    resolve_cancel(c->resolving);
    c->resolving = nullptr;
    socket_close(c);
    free(c->frame);
    c->frame = nullptr;
    c->head_size = c->frame_got = c->frame_size = 0;
    read_ahead_deinit(&c->ahead);
    evbuffer_drain(c->output, evbuffer_get_length(c->output));
}

static void client_release(struct client *c)
{
    if (!c->freed || c->depth > 0)
        return;
    event_free(c->timer);
    evbuffer_free(c->output);
    free(c->host);
    free(c->client_id);
    free(c);
}

/* Ends the connection and all its requests. Their callbacks may send again, on a new connection. */
static void fail_all(struct client *c, int err)
{
    bool idle = list_is_empty(&c->calls);
    if (!idle)
        c->last_error = err;
    disconnect(c);
    struct list failed;
    list_init(&failed);
    list_splice(&failed, &c->calls);
    c->depth++;
    struct list *link;
    while ((link = list_pop_front(&failed)) != nullptr) {
        struct client_call *call = CONTAINER_OF(link, struct client_call, link);
        call->answered(call->arg, err, nullptr);
        free(call);
    }
    if (idle && c->lost != nullptr && !c->freed)
        c->lost(c->lost_arg);
    c->depth--;
    client_release(c);
}

static int64_t first_deadline(const struct client *c)
{
    int64_t first = INT64_MAX;
    LIST_FOR_EACH (call, &c->calls, struct client_call, link)
        first = MIN(first, MAX(call->sent_ms, c->moved_ms) + call->timeout_ms);
    return first;
}

/* Only the oldest request counts. The machine of a frozen process acknowledges later ones, too. */
static struct client_call *upload_find(const struct client *c)
{
    if (list_is_empty(&c->calls) || c->fd < 0 || c->connecting)
        return nullptr;
    struct client_call *call = CONTAINER_OF(c->calls.next, struct client_call, link);
    return call->upload_end > 0 ? call : nullptr;
}

static void upload_look(struct client *c, int64_t now_ms)
{
    struct client_call *call = upload_find(c);
    int waiting;
    if (call == nullptr || ioctl(c->fd, TIOCOUTQ, &waiting) != 0)
        return;
    int64_t delivered = c->queued - (int64_t)evbuffer_get_length(c->output) - waiting;
    if (delivered > c->delivered)
        c->moved_ms = now_ms;
    c->delivered = delivered;
    if (delivered >= call->upload_end)
        call->upload_end = 0;
}

static void timer_arm(struct client *c)
{
    if (list_is_empty(&c->calls)) {
        event_del(c->timer);
        return;
    }
    int64_t first = MIN(first_deadline(c), c->connecting ? c->connect_deadline_ms : INT64_MAX);
    int64_t left = MAX(first - clock_monotonic_ms(), (int64_t)0);
    if (upload_find(c) != nullptr)
        left = MIN(left, (int64_t)UPLOAD_LOOK_MS);
    struct timeval after = {.tv_sec = left / 1000, .tv_usec = left % 1000 * 1000};
    event_add(c->timer, &after);
}

static int connect_any(struct client *c, int err);

/* The next connection to this host and port starts with address `i`. */
static void address_prefer(struct client *c, int i)
{
    if (c->addresses.count > 1)
        hosts_prefer(c->thread->hosts, c->host, &c->addresses.items[i % c->addresses.count]);
}

/* Closes the socket. The next connection starts with the address after this one. */
static void address_failed(struct client *c)
{
    address_prefer(c, c->address_next);
    socket_close(c);
}

static void address_silent(struct client *c)
{
    int i = c->address_next - 1;
    char text[NI_MAXHOST] = "";
    getnameinfo((const struct sockaddr *)&c->addresses.items[i], c->addresses.sizes[i], text,
                sizeof(text), nullptr, 0, NI_NUMERICHOST);
    if (c->addresses.count > 1 && !c->complained && !c->silent) {
        LOG_WARN("an address of a broker does not answer, trying another one",
                 "host=%s port=%d address=%s", c->host, c->port, text);
        c->complained = true;
    }
    address_failed(c);
}

/* The last address is silent. It gets more time, unless the host has a new one by now. */
static void addresses_extend(struct client *c, int64_t now_ms)
{
    struct addresses known;
    hosts_find(c->thread->hosts, c->host, c->port, &known);
    addresses_add(&c->addresses, &known, c->port);
    if (c->address_next == c->addresses.count)
        c->connect_deadline_ms = now_ms + CONNECT_MS_MAX;
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    struct client *c = arg;
    if (c->pending_error != 0) {
        int err = c->pending_error;
        c->pending_error = 0;
        fail_all(c, err);
        return;
    }
    int64_t now = clock_monotonic_ms();
    if (c->connecting && now >= c->connect_deadline_ms && c->address_next == c->addresses.count)
        addresses_extend(c, now);
    if (c->connecting && now >= MIN(c->connect_deadline_ms, first_deadline(c))) {
        address_silent(c);
        if (now < first_deadline(c) && connect_any(c, -ETIMEDOUT) != 0) {
            fail_all(c, -ETIMEDOUT);
            return;
        }
    }
    upload_look(c, now);
    /* Answers come in order, so no answer is expected after a lost one. */
    if (now >= first_deadline(c))
        fail_all(c, -ETIMEDOUT);
    else
        timer_arm(c);
}

struct client *client_new(struct net_thread *thread, const char *host, int32_t port,
                          struct tls *tls, const char *client_id)
{
    net_assert(thread);
    struct client *c = mem_zalloc(sizeof(*c));
    *c = (struct client){.thread = thread,
                         .host = mem_strdup(host),
                         .port = port,
                         .tls = tls,
                         .client_id = mem_strdup(client_id),
                         .next_correlation = CORRELATION_FIRST,
                         .fd = -1};
    list_init(&c->calls);
    c->output = evbuffer_new();
    c->timer = evtimer_new(thread->base, on_timer, c);
    CHECK(c->output != nullptr && c->timer != nullptr);
    return c;
}

void client_free(struct client *c)
{
    if (c == nullptr)
        return;
    net_assert(c->thread);
    c->freed = true;
    fail_all(c, -ECANCELED);
}

void client_on_lost(struct client *c, void (*lost)(void *arg), void *arg)
{
    c->lost = lost;
    c->lost_arg = arg;
}

bool client_has_delivered(const struct client *c)
{
    int waiting;
    return c->fd >= 0 && !c->connecting && ioctl(c->fd, TIOCOUTQ, &waiting) == 0 && waiting == 0;
}

struct client_arrival client_arrival(const struct client *c)
{
    return (struct client_arrival){(int64_t)c->frame_size, c->moved_ms - c->frame_began_ms};
}

int client_error(const struct client *c)
{
    return c->last_error;
}

void client_set_buffers(struct client *c, struct socket_buffers sizes)
{
    c->buffers = sizes;
}

void client_set_foreign(struct client *c)
{
    c->foreign = true;
}

void client_set_urgent(struct client *c)
{
    c->urgent = true;
}

void client_log_nothing(struct client *c)
{
    c->silent = true;
}

const char *client_reason(const struct client *c)
{
    return c->reason;
}

const char *client_error_text(const struct client *c, int err)
{
    if (err == -EHOSTUNREACH && c->lookup_error != nullptr)
        return c->lookup_error;
    return err == -EPROTO && c->reason[0] != '\0' ? c->reason : strerror(-err);
}

/* A name has no address while its container is down, so the connection goes to the last known one.
 * Another node may answer there. Only a later look-up shows that the name has left that address. */
static bool is_left_behind(const struct client *c)
{
    struct addresses known;
    return c->has_name && c->fd >= 0 && !c->connecting &&
           hosts_find(c->thread->hosts, c->host, c->port, &known) &&
           !addresses_have(&known, &c->addresses.items[c->address_next - 1]);
}

bool client_is(const struct client *c, const char *host, int32_t port)
{
    return c->port == port && strcmp(c->host, host) == 0 && !is_left_behind(c);
}

void client_address(const struct client *c, char *out, size_t size)
{
    address_join(c->host, c->port, out, size);
}

int64_t client_moved_ms(const struct client *c)
{
    return c->moved_ms;
}

uint32_t client_retransmissions(const struct client *c)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    if (c->fd >= 0)
        (void)getsockopt(c->fd, IPPROTO_TCP, TCP_INFO, &info, &size);
    return info.tcpi_total_retrans;
}

/* Limits the time for this address. The addresses share the time of the first request. */
static void connect_bound(struct client *c)
{
    int left = c->addresses.count - c->address_next;
    int64_t now_ms = clock_monotonic_ms();
    c->connect_deadline_ms =
        left > 0 ? now_ms + MIN((first_deadline(c) - now_ms) / (left + 1), CONNECT_MS_MAX)
                 : now_ms + CONNECT_MS_MAX;
    timer_arm(c);
}

/* Starts to connect to the host's next address. */
static int connect_next(struct client *c)
{
    int i = c->address_next++;
    const struct sockaddr *address = (const struct sockaddr *)&c->addresses.items[i];
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int rc = fd < 0 ? -errno : 0;
    if (rc == 0)
        socket_buffers_set(fd, c->buffers);
    if (rc == 0 && connect(fd, address, c->addresses.sizes[i]) < 0 && errno != EINPROGRESS)
        rc = -errno;
    if (rc < 0) {
        if (fd >= 0)
            close(fd);
        return rc;
    }
    int one = 1;
    if (c->urgent)
        tcp_options_set_urgent(fd);
    else
        tcp_options_set(fd);
    /* Discard unsent data when the connection or this process ends. Otherwise the kernel keeps
     * sending it for minutes, and a request that was given up arrives as soon as the network works
     * again. */
    struct linger drop = {.l_onoff = 1, .l_linger = 0};
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &drop, sizeof(drop));
    /* No metadata tells that a foreign machine has lost its power, and an answer from there may
     * take a minute. */
    if (c->foreign) {
        int probe_s = PROBE_S;
        setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &probe_s, sizeof(probe_s));
        setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &probe_s, sizeof(probe_s));
        setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
    }
    c->fd = fd;
    c->connecting = true;
    connect_bound(c);
    c->readable = event_new(c->thread->base, fd, EV_READ | EV_PERSIST, on_readable, c);
    c->writable = event_new(c->thread->base, fd, EV_WRITE, on_writable, c);
    CHECK(c->readable != nullptr && c->writable != nullptr);
    event_add(c->readable, nullptr);
    event_add(c->writable, nullptr);
    return 0;
}

/* Tries one address after the other until a connect starts. Returns the last error if none does. */
static int connect_any(struct client *c, int err)
{
    while (err != 0 && c->address_next < c->addresses.count)
        err = connect_next(c);
    return err;
}

/* A connection that did not wait for the look-up ends if the host has left its address. Another
 * node may have got that address. */
static void resolved(void *arg, const char *error)
{
    struct client *c = arg;
    struct addresses known = {0};
    c->resolving = nullptr;
    if (error == nullptr || !c->foreign)
        hosts_find(c->thread->hosts, c->host, c->port, &known);
    if (c->fd >= 0 && addresses_have(&known, &c->addresses.items[c->address_next - 1]))
        return;
    int err = -EHOSTUNREACH;
    c->lookup_error = known.count == 0 ? error : nullptr;
    if (c->fd < 0 || c->connecting) {
        socket_close(c);
        c->addresses = known;
        c->address_next = 0;
        err = connect_any(c, err);
    }
    if (err != 0)
        fail_all(c, err);
}

static int connect_start(struct client *c)
{
    thread_assert(&NET);
    c->without_tls = false;
    c->lookup_error = nullptr;
    c->address_next = 0;
    if (hosts_numeric(c->host, c->port, &c->addresses))
        return connect_any(c, -EHOSTUNREACH);
    c->has_name = true;
    c->resolving = resolve_start(c->thread, c->host, c->foreign, resolved, c);
    if (!c->foreign && hosts_find(c->thread->hosts, c->host, c->port, &c->addresses))
        (void)connect_any(c, -EHOSTUNREACH); /* after an error, resolved() tries again */
    return 0;
}

/* Connects again without TLS, if that is allowed and the handshake failed. Nothing was sent yet, so
 * no request is repeated. */
static bool again_without_tls(struct client *c)
{
    if (c->secure == nullptr || tls_is_open(c->secure) || !tls_is_optional(c->tls))
        return false;
    socket_close(c);
    c->without_tls = true;
    c->address_next--;
    return connect_next(c) == 0;
}

/* Ends the connection after a failure. The reason is in errno. */
static void broken(struct client *c)
{
    int err = -errno;
    if (again_without_tls(c))
        return;
    if (err == -EPROTO)
        snprintf(c->reason, sizeof(c->reason), "%s", tls_conn_error(c->secure));
    if (err == -EPROTO && !c->complained && !c->silent)
        LOG_WARN("no connection to a broker, trying again", "host=%s port=%d reason=\"%s\"",
                 c->host, c->port, c->reason);
    c->complained = c->complained || err == -EPROTO;
    fail_all(c, err);
}

static void write_some(struct client *c)
{
    while (evbuffer_get_length(c->output) > 0) {
        ssize_t n = c->secure != nullptr ? tls_write(c->secure, c->output)
                                         : evbuffer_write(c->output, c->fd);
        if (n > 0)
            continue;
        if (n < 0 && errno == EINPROGRESS) /* on_readable() continues */
            return;
        if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
            event_add(c->writable, nullptr);
            return;
        }
        errno = n < 0 ? errno : EPIPE;
        broken(c);
        return;
    }
}

static void on_writable(evutil_socket_t fd, short what, void *arg)
{
    (void)what;
    thread_assert(&NET);
    struct client *c = arg;
    if (c->connecting) {
        int err = 0;
        socklen_t size = sizeof(err);
        getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &size);
        if (err != 0) {
            address_failed(c);
            err = connect_any(c, -err);
            if (err != 0)
                fail_all(c, err);
            return;
        }
        c->connecting = false;
        address_prefer(c, c->address_next - 1);
        timer_arm(c);
        if (c->tls != nullptr && !c->without_tls)
            c->secure = c->ahead.tls = tls_connect(c->tls, fd, c->host);
    }
    write_some(c);
}

/* Returns the request that the frame answers, or NULL. Streams before it have ended. */
static struct client_call *call_of_frame(struct client *c)
{
    int32_t correlation_id = (int32_t)wire_load(c->frame, 4);
    while (!list_is_empty(&c->calls)) {
        struct client_call *call = CONTAINER_OF(c->calls.next, struct client_call, link);
        if (call->goes_on == nullptr || call->exchange.correlation_id == correlation_id)
            return call;
        list_remove(&call->link);
        call->answered(call->arg, -ESTALE, nullptr);
        free(call);
    }
    return nullptr;
}

/* Decodes the complete frame and calls the request's callback. */
static void answer(struct client *c)
{
    struct client_call *call = call_of_frame(c);
    struct arena arena;
    int rc = -EBADMSG;
    arena_init(&arena, c->frame_size * ARENA_GROWTH_MAX + 65536);
    if (call != nullptr) {
        void *response = arena_need(&arena, api_find(call->exchange.api_key)->response.struct_size);
        rc = exchange_decode(&call->exchange, slice_of(c->frame, c->frame_size), &arena, response);
        bool last = rc != 0 || call->goes_on == nullptr || !call->goes_on(response);
        if (last)
            list_remove(&call->link);
        c->last_error = rc;
        c->depth++;
        call->answered(call->arg, rc, rc == 0 ? response : nullptr);
        c->depth--;
        if (last)
            free(call);
    }
    arena_deinit(&arena);
    if (rc != 0 && !c->freed)
        fail_all(c, rc);
}

static int receive(struct client *c, uint8_t *out, size_t size, size_t *got)
{
    ssize_t n = read_ahead_recv(&c->ahead, c->fd, out, size);
    if (n > 0) {
        c->complained = false;
        if (!MUTANT(MUTANT_TIMEOUT_BY_SIZE))
            c->moved_ms = clock_monotonic_ms();
        *got += (size_t)n;
        return 1;
    }
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    errno = n < 0 ? errno : ECONNRESET;
    broken(c);
    return -1;
}

static void on_readable(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    struct client *c = arg;
    c->depth++; /* this keeps `c` alive during the loop */
    read_ahead_begin(&c->ahead);
    for (size_t turn_bytes = 0; c->fd >= 0 && !c->freed;) {
        if (turn_bytes >= TURN_BYTES) {
            event_active(c->readable, EV_READ, 0);
            break;
        }
        int rc;
        if (c->frame == nullptr) {
            rc = receive(c, c->head + c->head_size, sizeof(c->head) - c->head_size, &c->head_size);
            if (rc > 0 && c->head_size == sizeof(c->head)) {
                c->frame_size = wire_load(c->head, 4);
                if (c->frame_size < 4 || c->frame_size > ANSWER_BYTES_MAX) {
                    fail_all(c, -EBADMSG);
                    break;
                }
                c->frame = mem_alloc(c->frame_size);
                c->frame_got = 0;
                c->frame_began_ms = c->moved_ms;
            }
        } else {
            rc = receive(c, c->frame + c->frame_got, c->frame_size - c->frame_got, &c->frame_got);
        }
        if (rc <= 0)
            break;
        if (c->frame != nullptr && c->frame_got == c->frame_size) {
            int connection = c->fd;
            uint8_t *frame = c->frame;
            turn_bytes += c->frame_size;
            wakeups_hold();
            answer(c);
            wakeups_release();
            if (c->fd == connection && c->frame == frame) {
                free(c->frame);
                c->frame = nullptr;
                c->head_size = 0;
                timer_arm(c);
            }
        }
    }
    if (c->secure != nullptr && !c->freed)
        write_some(c); /* the output may have waited for the handshake */
    c->depth--;
    client_release(c);
}

void client_send(struct client *c, int16_t api_key, int16_t version, const void *message,
                 int64_t timeout_ms, client_answered *answered, void *arg)
{
    net_assert(c->thread);
    struct client_call *call = mem_zalloc(sizeof(*call));
    *call = (struct client_call){.exchange = {api_key, version, c->next_correlation},
                                 .sent_ms = clock_monotonic_ms(),
                                 .timeout_ms = timeout_ms,
                                 .answered = answered,
                                 .arg = arg};
    c->next_correlation = c->next_correlation < INT32_MAX ? c->next_correlation + 1 : 0;
    if (c->fd < 0 && c->resolving == nullptr) {
        int rc = c->pending_error != 0 ? c->pending_error : connect_start(c);
        if (rc < 0) {
            list_push_back(&c->calls, &call->link);
            c->pending_error = rc;
            struct timeval now = {0};
            event_add(c->timer, &now);
            return;
        }
    }
    list_push_back(&c->calls, &call->link);
    struct buffer bytes = {0};
    exchange_encode(&call->exchange, slice_from_text(c->client_id), message, &bytes);
    evbuffer_add(c->output, bytes.data, bytes.size);
    c->queued += (int64_t)bytes.size;
    call->upload_end = bytes.size >= LARGE_BYTES ? c->queued : 0;
    buffer_deinit(&bytes);
    timer_arm(c);
    /* The event loop writes the data, so that a failure is never reported before this function
     * returns. It does not ask the kernel first whether there is room, because there usually is. */
    if (c->fd >= 0 && !c->connecting)
        event_active(c->writable, EV_WRITE, 0);
}

void client_send_stream(struct client *c, const struct client_stream *s)
{
    client_send(c, s->api_key, s->version, s->message, s->timeout_ms, s->answered, s->arg);
    CONTAINER_OF(c->calls.prev, struct client_call, link)->goes_on = s->goes_on;
}
