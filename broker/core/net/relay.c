/* Passes bytes between local sockets and TLS connections. */
#include "broker/core/net/relay.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/core/net/net.h"
#include "coord/image/image.h"
#include "proto/base/list.h"
#include "proto/base/logging.h"

#define QUORUM_START 'M'               /* the first byte of a hello */
constexpr int WAITING_MAX = 256 << 10; /* bytes that wait for a slow side */
constexpr int READ_BYTES = 16384;
constexpr int ROUNDS_MAX = 32; /* then the other connections have their turn */

struct relay {
    struct tls *accepts, *connects;
    relay_adopt *adopt;
    void *arg;
    struct net net;
    struct list pairs; /* its thread only */
    struct {
        int64_t no_tls, no_node;
    } logged_ms; /* for log_is_due */
};

struct pair {
    struct list link;
    struct relay *relay;
    bool accepted;
    bool open;  /* the handshake is over, and the quorum knows the peer's node id */
    bool kafka; /* the peer speaks Kafka's protocol */
    int fd, plain;
    struct tls_conn *tls;
    struct evbuffer *to_peer, *to_own;
    bool peer_ended, own_ended;
    struct event *peer_in, *peer_out, *own_in, *own_out;
};

static void pair_free(struct pair *p)
{
    list_remove(&p->link);
    event_free(p->peer_in);
    event_free(p->peer_out);
    event_free(p->own_in);
    event_free(p->own_out);
    evbuffer_free(p->to_peer);
    evbuffer_free(p->to_own);
    close(p->plain);
    if (p->kafka) {
        p->relay->adopt(p->relay->arg, p->fd, p->tls);
    } else {
        tls_conn_free(p->tls);
        close(p->fd);
    }
    free(p);
}

/* --- The handshake --- */

static void complain(struct pair *p, const char *event, const char *reason)
{
    struct sockaddr_storage peer;
    socklen_t size = sizeof(peer);
    char host[NI_MAXHOST] = "", port[NI_MAXSERV] = "";
    if (getpeername(p->fd, (struct sockaddr *)&peer, &size) == 0)
        getnameinfo((struct sockaddr *)&peer, size, host, sizeof(host), port, sizeof(port),
                    NI_NUMERICHOST | NI_NUMERICSERV);
    LOG_WARN(event, "peer=%s:%s reason=\"%s\"", host, port, reason);
}

/* Returns true once the peer has begun with a hello. Otherwise the pair ends, or waits. */
static bool is_for_quorum(struct pair *p)
{
    char start;
    ssize_t got = tls_peek(p->tls, &start, 1);
    if (got == 1 && start == QUORUM_START)
        return true;
    p->kafka = got == 1;
    p->peer_ended = got >= 0 || errno != EAGAIN;
    return false;
}

static bool greet(struct pair *p)
{
    if (!tls_is_open(p->tls) && tls_handshake(p->tls) != 0) {
        if (errno == EAGAIN)
            event_add(p->peer_out, nullptr);
        p->peer_ended = errno != EAGAIN && errno != EINPROGRESS;
        if (errno == EPROTO && log_is_due(&p->relay->logged_ms.no_tls))
            complain(p, "no TLS with a node of the quorum", tls_conn_error(p->tls));
        return false;
    }
    if (p->accepted && !is_for_quorum(p))
        return false;
    int32_t node = tls_conn_node(p->tls);
    if (node < 0 && tls_is_optional(p->relay->connects) && log_is_due(&p->relay->logged_ms.no_node))
        complain(p, "a node will be refused once TLS is required",
                 "its certificate is not trusted, or " TLS_NO_NODE);
    uint32_t proof = htonl((uint32_t)node);
    evbuffer_add(p->to_own, &proof, sizeof(proof));
    p->open = true;
    return true;
}

/* --- Passing on --- */

static bool from_peer(struct pair *p)
{
    uint8_t bytes[READ_BYTES];
    if (p->peer_ended || evbuffer_get_length(p->to_own) >= WAITING_MAX)
        return false;
    ssize_t got = tls_recv(p->tls, bytes, sizeof(bytes));
    if (got > 0)
        evbuffer_add(p->to_own, bytes, (size_t)got);
    else
        p->peer_ended = got == 0 || errno != EAGAIN;
    return got > 0;
}

static bool from_own(struct pair *p)
{
    uint8_t bytes[READ_BYTES];
    if (p->own_ended || evbuffer_get_length(p->to_peer) >= WAITING_MAX)
        return false;
    ssize_t got = recv(p->plain, bytes, sizeof(bytes), MSG_DONTWAIT);
    if (got > 0)
        evbuffer_add(p->to_peer, bytes, (size_t)got);
    else
        p->own_ended = got == 0 || (errno != EAGAIN && errno != EINTR);
    return got > 0;
}

/* Returns true if the side is still there. */
static bool has_room_later(struct event *writable)
{
    if (errno == EAGAIN)
        event_add(writable, nullptr);
    return errno == EAGAIN || errno == EINPROGRESS || errno == EINTR;
}

static void send_waiting(struct pair *p)
{
    ssize_t sent = 1;
    while (sent > 0 && evbuffer_get_length(p->to_own) > 0)
        sent = evbuffer_write(p->to_own, p->plain);
    if (sent <= 0 && !has_room_later(p->own_out)) {
        p->own_ended = true;
        evbuffer_drain(p->to_own, SIZE_MAX);
    }
    sent = 1;
    while (sent > 0 && evbuffer_get_length(p->to_peer) > 0)
        sent = tls_write(p->tls, p->to_peer);
    if (sent <= 0 && !has_room_later(p->peer_out)) {
        p->peer_ended = true;
        evbuffer_drain(p->to_peer, SIZE_MAX);
    }
}

static bool is_over(const struct pair *p)
{
    if (!p->open)
        return p->peer_ended || p->own_ended;
    return (p->peer_ended && evbuffer_get_length(p->to_own) == 0) ||
           (p->own_ended && evbuffer_get_length(p->to_peer) == 0);
}

static void listen_to(struct event *readable, bool on)
{
    if (on)
        event_add(readable, nullptr);
    else
        event_del(readable);
}

static void turn(struct pair *p)
{
    bool more = true;
    for (int round = 0; more && !is_over(p) && round < ROUNDS_MAX; round++) {
        more = from_own(p);
        if (!p->open && !greet(p))
            continue;
        more = from_peer(p) || more;
        send_waiting(p);
    }
    if (is_over(p)) {
        pair_free(p);
        return;
    }
    listen_to(p->peer_in, !p->peer_ended && evbuffer_get_length(p->to_own) < WAITING_MAX);
    listen_to(p->own_in, !p->own_ended && evbuffer_get_length(p->to_peer) < WAITING_MAX);
    if (more)
        event_active(p->own_in, EV_READ, 0);
}

static void on_event(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    turn(arg);
}

/* --- Start and stop --- */

static void pair_start(void *arg)
{
    thread_assert(&NET);
    struct pair *p = arg;
    struct relay *r = p->relay;
    struct event_base *base = r->net.threads[0].base;
    p->tls = p->accepted ? tls_accept(r->accepts, p->fd) : tls_connect(r->connects, p->fd, nullptr);
    list_push_back(&r->pairs, &p->link);
    p->to_peer = evbuffer_new();
    p->to_own = evbuffer_new();
    p->peer_in = event_new(base, p->fd, EV_READ | EV_PERSIST, on_event, p);
    p->peer_out = event_new(base, p->fd, EV_WRITE, on_event, p);
    p->own_in = event_new(base, p->plain, EV_READ | EV_PERSIST, on_event, p);
    p->own_out = event_new(base, p->plain, EV_WRITE, on_event, p);
    CHECK(p->to_peer != nullptr && p->to_own != nullptr && p->peer_in != nullptr &&
          p->peer_out != nullptr && p->own_in != nullptr && p->own_out != nullptr);
    turn(p);
}

void relay_add(struct relay *r, int fd, int plain, bool accepted)
{
    struct pair *p = mem_zalloc(sizeof(*p));
    *p = (struct pair){.relay = r, .accepted = accepted, .fd = fd, .plain = plain};
    net_call(&r->net.threads[0], pair_start, p);
}

static void relay_free(struct relay *r)
{
    net_free(&r->net);
    tls_context_free(r->accepts);
    tls_context_free(r->connects);
    free(r);
}

int relay_start(const struct config *c, bool optional, relay_adopt *adopt, void *arg,
                struct relay **out)
{
    struct relay *r = mem_zalloc(sizeof(*r));
    r->adopt = adopt;
    r->arg = arg;
    list_init(&r->pairs);
    int rc = tls_new_for_nodes(c, false, optional, &r->accepts);
    if (rc == 0)
        rc = tls_new_for_nodes(c, true, optional, &r->connects);
    if (rc == 0)
        rc = net_start(&r->net, 1);
    if (rc == 0)
        *out = r;
    else
        relay_free(r);
    return rc;
}

const char *relay_missed(const struct config *c)
{
    const char *host = c->controller.host;
    if (strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0 ||
        strcasecmp(host, "localhost") == 0)
        return nullptr;
    if (c->controller.security_protocol != SECURITY_SSL)
        return config_name(CONFIG_PROTOCOL_MAP);
    return config_number(c, CONFIG_QUORUM_PLAINTEXT) ? config_name(CONFIG_QUORUM_PLAINTEXT)
                                                     : nullptr;
}

struct tls *relay_tls(const struct relay *r)
{
    return r != nullptr ? r->connects : nullptr;
}

static void end_all(void *arg)
{
    thread_assert(&NET);
    struct relay *r = arg;
    LIST_FOR_EACH (p, &r->pairs, struct pair, link)
        pair_free(p);
}

void relay_stop(struct relay *r)
{
    if (r == nullptr)
        return;
    net_call_wait(&r->net.threads[0], end_all, r);
    net_stop(&r->net);
    relay_free(r);
}
