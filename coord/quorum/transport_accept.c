/* Connections that other nodes open. Finds out their kind and hands them over. */
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "coord/quorum/transport_internal.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/tcp_options.h"
#include "proto/text/address.h"
#include "proto/wire.h"

constexpr int TLS_HANDSHAKE = 0x16; /* the first byte of a TLS connection */
constexpr int PROBE_S = 5; /* of silence, until the system asks whether the peer is still there */

enum incoming_fate { INCOMING_DROP, INCOMING_ADOPT, INCOMING_RAFT, INCOMING_ENCRYPT };

struct incoming {
    struct list link;
    struct transport *t;
    uv_poll_t poll;
    int fd;
    int64_t deadline_ms;
    enum incoming_fate fate;
    struct transport_hello hello;
    char peer[NI_MAXHOST];
    bool secure;   /* `fd` is the local end of a connection with TLS */
    bool proven;   /* its certificate's node is known */
    int32_t proof; /* the id of that node, -1: the certificate names none */
    size_t size;
    uint8_t bytes[TRANSPORT_HEADER + TRANSPORT_BODY_MAX];
};

/* Returns 0 when no socket is open under this number. */
static uint64_t cookie_of(int fd)
{
    uint64_t cookie = 0;
    socklen_t size = sizeof(cookie);
    return getsockopt(fd, SOL_SOCKET, SO_COOKIE, &cookie, &size) == 0 ? cookie : 0;
}

/* Nothing is sent on an accepted connection, so only a probe finds that the peer has given it up.
 * The peer may never open another one: followers do not talk to each other. */
static void probe_when_silent(int fd)
{
    int one = 1, seconds = PROBE_S;
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof(seconds));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof(seconds));
}

/*
 * A peer that opens a new connection has given up its last one. libraft only reads from the old
 * one, and may never notice that it is dead. So this function shuts it down. The descriptor may
 * belong to another file by now; the cookie tells. If it is still the same socket, libraft has it,
 * and libraft closes it on this thread only.
 */
static void replace_connection(struct transport *t, raft_id from, int fd)
{
    struct transport_accepted now = {.from = from, .fd = fd, .cookie = cookie_of(fd)};
    probe_when_silent(fd);
    FOR_EACH (last, t->accepted.items, t->accepted.count) {
        if (last->from != from)
            continue;
        if (last->cookie != 0 && cookie_of(last->fd) == last->cookie)
            shutdown(last->fd, SHUT_RDWR); /* this makes libraft close it */
        *last = now;
        return;
    }
    if (t->accepted.count >= ACCEPTED_MAX)
        vec_remove(&t->accepted, 0);
    vec_push(&t->accepted, now);
}

static void give_to_raft(struct incoming *in)
{
    struct transport *t = in->t;
    uv_stream_t *stream = transport_stream(t, in->fd, in->secure);
    if (stream == nullptr) {
        close(in->fd);
        return;
    }
    replace_connection(t, in->hello.from, in->fd);
    t->accept_cb(&t->raft, in->hello.from, in->hello.address, stream);
}

static void incoming_new(struct transport *t, int fd, const char *peer, bool secure);

static void encrypt(struct incoming *in)
{
    struct transport *t = in->t;
    probe_when_silent(in->fd);
    int own = transport_encrypt(t, in->fd, true);
    if (own >= 0)
        incoming_new(t, own, in->peer, true);
}

static void incoming_closed(uv_handle_t *handle)
{
    struct incoming *in = handle->data;
    struct transport *t = in->t;
    if (in->fate == INCOMING_ADOPT && !t->closing && t->callbacks.adopt != nullptr)
        t->callbacks.adopt(t->callbacks.arg, in->fd);
    else if (in->fate == INCOMING_RAFT && !t->closing && t->accept_cb != nullptr)
        give_to_raft(in);
    else if (in->fate == INCOMING_ENCRYPT && !t->closing)
        encrypt(in);
    else
        close(in->fd);
    t->incoming_count--;
    free(in);
    transport_closed_maybe(t);
}

static void incoming_end(struct incoming *in, enum incoming_fate fate)
{
    in->fate = fate;
    list_remove(&in->link);
    uv_poll_stop(&in->poll);
    uv_close((uv_handle_t *)&in->poll, incoming_closed);
}

/* A node that listens on every address does not know at which one others reach it. So the host of
 * its connection is taken. Answers to Raft's messages go there, too. */
static void address_complete(struct incoming *in)
{
    const char *peer = in->peer;
    struct address a;
    struct transport_hello *hello = &in->hello;
    if (address_split(hello->address, &a) && peer[0] != '\0' &&
        (a.host[0] == '\0' || strcmp(a.host, "0.0.0.0") == 0 || strcmp(a.host, "::") == 0))
        address_join(peer, a.port, hello->address, sizeof(hello->address));
}

static void peer_text(int fd, char host[NI_MAXHOST])
{
    struct sockaddr_storage peer;
    socklen_t size = sizeof(peer);
    host[0] = '\0';
    if (getpeername(fd, (struct sockaddr *)&peer, &size) != 0)
        return;
    addresses_unmap(&peer);
    getnameinfo((struct sockaddr *)&peer, sizeof(peer), host, NI_MAXHOST, nullptr, 0,
                NI_NUMERICHOST);
}

static void answer(struct incoming *in)
{
    struct transport *t = in->t;
    struct transport_answer out = {.leader_id = -1};
    t->callbacks.asked(t->callbacks.arg, &in->hello, &out);
    struct buffer bytes = {0};
    answer_encode(&bytes, &out);
    /* The answer fits into the empty send buffer of a new connection. If sending fails, the peer
     * asks again. */
    if (send(in->fd, bytes.data, bytes.size, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
        LOG_DEBUG("could not answer", "peer=%s errno=%d", in->peer, errno);
    buffer_deinit(&bytes);
    incoming_end(in, INCOMING_DROP);
}

/* Without TLS nothing is proven, and every node is believed. */
static bool is_who_it_says(const struct incoming *in)
{
    if (!in->secure || in->proof == in->hello.node_id)
        return true;
    if (log_is_due(in->proof < 0 ? &in->t->logged_ms.no_node : &in->t->logged_ms.other_node))
        LOG_WARN(in->t->callbacks.plaintext ? "a node will be refused once TLS is required"
                                            : "quorum connection refused",
                 "peer=%s node_id=%d certificate=%d reason=\"%s\"", in->peer, in->hello.node_id,
                 in->proof,
                 in->proof < 0 ? "its certificate names no node, as CN=node-ID does"
                               : "its certificate is another node's");
    return in->t->callbacks.plaintext;
}

static void hello_received(struct incoming *in)
{
    struct transport *t = in->t;
    struct slice body = slice_of(in->bytes + TRANSPORT_HEADER, in->size - TRANSPORT_HEADER);
    if (memcmp(in->bytes, TRANSPORT_MAGIC, strlen(TRANSPORT_MAGIC)) != 0 ||
        hello_decode(body, &in->hello) != 0) {
        if (log_is_due(&t->logged_ms.malformed))
            LOG_WARN("quorum connection refused", "peer=%s reason=\"malformed hello\"", in->peer);
        incoming_end(in, INCOMING_DROP);
        return;
    }
    if (!is_who_it_says(in)) {
        incoming_end(in, INCOMING_DROP);
        return;
    }
    address_complete(in);
    if (t->accept_cb != nullptr)
        greetings_heard(t, &in->hello, in->peer);
    if (in->hello.kind != TRANSPORT_RAFT) {
        answer(in);
        return;
    }
    bool admitted = t->accept_cb != nullptr && t->callbacks.admit(t->callbacks.arg, &in->hello);
    incoming_end(in, admitted ? INCOMING_RAFT : INCOMING_DROP);
}

/* How many bytes of the hello are missing; 0: none; -1: it is too long. */
static ssize_t hello_missing(const struct incoming *in)
{
    if (in->size < TRANSPORT_HEADER)
        return (ssize_t)(TRANSPORT_HEADER - in->size);
    size_t body = wire_load(in->bytes + 4, 2);
    return body > TRANSPORT_BODY_MAX ? -1 : (ssize_t)(TRANSPORT_HEADER + body - in->size);
}

static void read_hello(struct incoming *in)
{
    ssize_t missing;
    while ((missing = hello_missing(in)) > 0) {
        ssize_t got = recv(in->fd, in->bytes + in->size, (size_t)missing, MSG_DONTWAIT);
        if (got < 0 && errno == EAGAIN)
            return;
        if (got <= 0) {
            incoming_end(in, INCOMING_DROP);
            return;
        }
        in->size += (size_t)got;
    }
    if (missing < 0)
        incoming_end(in, INCOMING_DROP);
    else
        hello_received(in);
}

static void set_low_water(int fd, int bytes)
{
    setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof(bytes));
}

/* Detects the protocol by the first bytes, which stay in the socket. */
static void look_at_start(struct incoming *in, int status)
{
    struct transport *t = in->t;
    uint8_t start[4];
    ssize_t got = recv(in->fd, start, sizeof(start), MSG_PEEK | MSG_DONTWAIT);
    if (status == 0 && got < 0 && errno == EAGAIN)
        return;
    if (status != 0 || got < (ssize_t)sizeof(start)) {
        incoming_end(in, INCOMING_DROP);
        return;
    }
    set_low_water(in->fd, 1);
    if (t->callbacks.encrypt != nullptr && start[0] == TLS_HANDSHAKE) {
        incoming_end(in, INCOMING_ENCRYPT);
    } else if (t->callbacks.encrypt != nullptr && !t->callbacks.plaintext) {
        if (log_is_due(&t->logged_ms.without_tls))
            LOG_WARN("quorum connection refused", "peer=%s reason=\"it does not use TLS\"",
                     in->peer);
        incoming_end(in, INCOMING_DROP);
    } else if (memcmp(start, TRANSPORT_MAGIC, sizeof(start)) != 0) {
        incoming_end(in, INCOMING_ADOPT);
    } else {
        in->proven = true;
        read_hello(in);
    }
}

static void read_proof(struct incoming *in)
{
    uint8_t proof[TRANSPORT_PROOF]; /* written at once, so it arrives at once */
    ssize_t got = recv(in->fd, proof, sizeof(proof), MSG_DONTWAIT);
    if (got < 0 && errno == EAGAIN)
        return;
    if (got != (ssize_t)sizeof(proof)) { /* refused, or a connection for the broker */
        incoming_end(in, INCOMING_DROP);
        return;
    }
    in->proof = (int32_t)wire_load(proof, sizeof(proof));
    in->proven = true;
    read_hello(in);
}

static void incoming_readable(uv_poll_t *handle, int status, int events)
{
    (void)events;
    struct incoming *in = handle->data;
    thread_assert(&QUORUM);
    if (in->proven)
        read_hello(in);
    else if (in->secure)
        read_proof(in);
    else
        look_at_start(in, status);
}

static void incoming_new(struct transport *t, int fd, const char *peer, bool secure)
{
    struct incoming *in = mem_zalloc(sizeof(*in));
    in->t = t;
    in->fd = fd;
    in->secure = secure;
    snprintf(in->peer, sizeof(in->peer), "%s", peer);
    in->deadline_ms = clock_monotonic_ms() + t->timeout_ms;
    if (uv_poll_init(t->loop, &in->poll, fd) != 0) {
        close(fd);
        free(in);
        return;
    }
    in->poll.data = in;
    list_push_back(&t->incoming, &in->link);
    t->incoming_count++;
    uv_poll_start(&in->poll, UV_READABLE, incoming_readable);
    transport_sweep_start(t);
}

static void accepted_new(struct transport *t, int fd)
{
    char peer[NI_MAXHOST];
    tcp_options_set_urgent(fd);
    set_low_water(fd, 4); /* so that fewer than 4 bytes do not wake the loop again and again */
    peer_text(fd, peer);
    incoming_new(t, fd, peer, false);
}

void transport_acceptable(uv_poll_t *handle, int status, int events)
{
    (void)status, (void)events;
    struct transport *t = handle->data;
    thread_assert(&QUORUM);
    for (int i = 0; i < 16; i++) {
        int fd = accept4(t->sockets.fds[handle - t->listeners], nullptr, nullptr,
                         SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0 && t->incoming_count >= INCOMING_MAX) {
            close(fd);
            continue;
        }
        if (fd >= 0) {
            accepted_new(t, fd);
            continue;
        }
        if (errno != EAGAIN && errno != EINTR && errno != ECONNABORTED) {
            LOG_WARN("could not accept a quorum connection, pausing", "errno=%d", errno);
            transport_accept_set(t, false);
            transport_sweep_start(t);
        }
        return;
    }
}

void incoming_sweep(struct transport *t, int64_t now_ms)
{
    LIST_FOR_EACH (in, &t->incoming, struct incoming, link) {
        if (now_ms >= in->deadline_ms)
            incoming_end(in, INCOMING_DROP);
    }
}
