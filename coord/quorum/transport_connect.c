/*
 * Connections that this node opens. It tries the addresses of the name until one answers,
 * and sends a hello. Then libraft gets the connection, or it waits for the answer to a question.
 */
#include <errno.h>
#include <fcntl.h>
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

/*
 * The system repeats a lost SYN only after a second. When a node was cut off, its peers have to
 * connect to it again. Until they have, the loss of another node can cost the majority. So Raft's
 * attempts end earlier and begin again. A node that needs longer than an election timeout to answer
 * could not take part anyway.
 */
constexpr int CONNECTS_PER_TIMEOUT = 4;

struct outgoing {
    struct list link;
    struct transport *t;
    struct hosts_wait wait;
    uv_async_t resolved; /* open while `resolving` */
    uv_connect_t connect;
    char *address; /* host:port */
    char host[TRANSPORT_TEXT_SIZE];
    int32_t port;
    struct addresses addresses;
    int tried;
    uv_stream_t *stream; /* from raft_malloc, and freed by libraft; NULL: none is open */
    int without_tls;     /* number of the address that has no TLS, counted from 1 */
    struct transport_hello hello;
    int64_t deadline_ms;
    int32_t trip_us;
    bool resolving;
    bool connecting;
    bool closing; /* tcp is being closed */
    bool ended;
    bool canceled;
    struct raft_uv_connect *req; /* libraft's request; NULL: this is a question */
    raft_uv_connect_cb req_cb;
    transport_ask_done *done;
    void *arg;
    struct transport_answer answer;
    bool answered;
    const char *error; /* constant text: why the last attempt failed */
    size_t size;
    uint8_t bytes[2 + TRANSPORT_BODY_MAX];
};

static void outgoing_free(struct outgoing *out)
{
    free(out->address);
    free(out);
}

static void report(struct outgoing *out)
{
    struct transport *t = out->t;
    list_remove(&out->link);
    t->ask_error = out->error != nullptr ? out->error : "it does not answer";
    if (out->req != nullptr) {
        greetings_hurry(t, out->hello.to);
        out->req_cb(out->req, nullptr, out->canceled ? RAFT_CANCELED : RAFT_NOCONNECTION);
    } else {
        out->done(out->arg, out->answered ? &out->answer : nullptr);
    }
    outgoing_free(out);
    transport_closed_maybe(t);
}

/* The next attempt at this name begins with address `i`. */
static void remember(struct outgoing *out, int i)
{
    if (out->addresses.count > 1)
        hosts_prefer(out->t->hosts, out->host, &out->addresses.items[i % out->addresses.count]);
}

static bool connect_next(struct outgoing *out);

static void stream_closed(uv_handle_t *handle)
{
    struct outgoing *out = handle->data;
    raft_free(out->stream);
    out->stream = nullptr;
    out->closing = false;
    if (!connect_next(out))
        report(out);
}

static void stream_close(struct outgoing *out)
{
    if (out->closing)
        return;
    out->closing = true;
    out->connecting = false;
    uv_close((uv_handle_t *)out->stream, stream_closed);
}

static void resolving_closed(uv_handle_t *handle)
{
    struct outgoing *out = handle->data;
    thread_assert(&QUORUM);
    out->resolving = false;
    if (out->addresses.count == 0 &&
        !hosts_find(out->t->hosts, out->host, out->port, &out->addresses))
        out->error =
            out->wait.error != nullptr ? out->wait.error : "the name server does not answer";
    if (!connect_next(out))
        report(out);
}

static void resolving_end(uv_async_t *handle)
{
    struct outgoing *out = handle->data;
    hosts_cancel(out->t->hosts, &out->wait);
    if (!uv_is_closing((uv_handle_t *)handle))
        uv_close((uv_handle_t *)handle, resolving_closed);
}

static void outgoing_end(struct outgoing *out)
{
    if (out->ended)
        return;
    out->ended = true;
    if (out->resolving)
        resolving_end(&out->resolved);
    else
        stream_close(out);
}

static void give_to_raft(struct outgoing *out)
{
    struct transport *t = out->t;
    list_remove(&out->link);
    out->req_cb(out->req, out->stream, 0);
    outgoing_free(out);
    transport_closed_maybe(t);
}

static void answer_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)suggested;
    struct outgoing *out = handle->data;
    *buf = uv_buf_init((char *)out->bytes + out->size, (unsigned)(sizeof(out->bytes) - out->size));
}

static void answer_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buf)
{
    (void)buf;
    struct outgoing *out = stream->data;
    if (count < 0) {
        out->error = "it closes the connection without an answer";
        outgoing_end(out);
        return;
    }
    out->size += (size_t)count;
    if (out->size < 2)
        return;
    size_t body = wire_load(out->bytes, 2);
    if (out->size < body + 2 && body <= TRANSPORT_BODY_MAX)
        return;
    out->answered = body <= TRANSPORT_BODY_MAX &&
                    answer_decode(slice_of(out->bytes + 2, body), &out->answer) == 0;
    out->answer.trip_us = out->trip_us;
    outgoing_end(out);
}

static void say_hello(struct outgoing *out)
{
    struct buffer bytes = {0};
    hello_encode(&bytes, &out->hello);
    uv_buf_t buf = uv_buf_init((char *)bytes.data, (unsigned)bytes.size);
    /* The empty send buffer of a new connection takes the whole hello. */
    bool sent = uv_try_write(out->stream, &buf, 1) == (int)bytes.size;
    buffer_deinit(&bytes);
    if (!sent)
        outgoing_end(out);
    else if (out->req != nullptr)
        give_to_raft(out);
    else if (uv_read_start(out->stream, answer_buffer, answer_read) != 0)
        outgoing_end(out);
}

/* The peer's certificate must be that of the node to which this connection goes. */
static bool is_wanted(const struct outgoing *out, int32_t proof)
{
    int32_t wanted = out->hello.to != 0 ? raft_id_node(out->hello.to) : -1;
    if (proof >= 0 && (wanted < 0 || proof == wanted))
        return true;
    if (log_is_due(&out->t->logged_ms.not_wanted))
        LOG_WARN("a node of the quorum shows another node's certificate",
                 "address=%s node_id=%d certificate=%d", out->address, wanted, proof);
    return out->t->callbacks.plaintext;
}

static void proof_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buf)
{
    (void)buf;
    struct outgoing *out = stream->data;
    if (count == 0)
        return;
    uv_read_stop(stream);
    /* The owner writes the proof at once, so it arrives at once. */
    if (count == TRANSPORT_PROOF && is_wanted(out, (int32_t)wire_load(out->bytes, count))) {
        say_hello(out);
        return;
    }
    out->error = count < 0 ? "the TLS handshake fails" : "it shows another node's certificate";
    if (count < 0 && out->t->callbacks.plaintext)
        out->without_tls = out->tried--; /* retry without TLS: the peer may be older */
    stream_close(out);
}

static void proof_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)suggested;
    struct outgoing *out = handle->data;
    *buf = uv_buf_init((char *)out->bytes, TRANSPORT_PROOF);
}

/* Replaces the connection by the local socket with its plain bytes. */
static void encrypt(struct outgoing *out)
{
    uv_os_fd_t fd;
    uv_handle_t *tcp = (uv_handle_t *)out->stream;
    int copy = uv_fileno(tcp, &fd) == 0 ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    int own = copy >= 0 ? transport_encrypt(out->t, copy, false) : -1;
    uv_stream_t *plain = own >= 0 ? transport_stream(out->t, own, true) : nullptr;
    if (plain == nullptr) {
        if (own >= 0)
            close(own);
        outgoing_end(out);
        return;
    }
    uv_close(tcp, (uv_close_cb)raft_free);
    out->stream = plain;
    plain->data = out;
    if (uv_read_start(plain, proof_buffer, proof_read) != 0)
        outgoing_end(out);
}

/* The kernels of both sides make the handshake, and time it. So unlike a time that this thread
 * takes, it does not grow while either process is busy or waits for a processor. */
static int32_t handshake_us(uv_stream_t *tcp)
{
    uv_os_fd_t fd;
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    if (uv_fileno((uv_handle_t *)tcp, &fd) != 0 ||
        getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
        return 0;
    return (int32_t)MIN(info.tcpi_rtt, (uint32_t)INT32_MAX);
}

static void on_connected(uv_connect_t *connect, int status)
{
    struct outgoing *out = connect->data;
    thread_assert(&QUORUM);
    if (out->closing)
        return;
    if (status != 0) {
        out->error = uv_strerror(status);
        remember(out, out->tried);
        stream_close(out);
        return;
    }
    out->error = nullptr;
    out->trip_us = handshake_us(out->stream);
    remember(out, out->tried - 1);
    out->connecting = false;
    out->deadline_ms = clock_monotonic_ms() + out->t->timeout_ms;
    if (out->t->callbacks.encrypt != nullptr && out->without_tls != out->tried)
        encrypt(out);
    else
        say_hello(out);
}

/* Ends the connection when the peer's machine is silent for too long. The system's default is a
 * quarter of an hour. */
static void tune(struct outgoing *out, uv_tcp_t *tcp)
{
    uv_os_fd_t fd;
    unsigned timeout_ms = (unsigned)out->t->timeout_ms;
    if (uv_fileno((uv_handle_t *)tcp, &fd) != 0)
        return;
    tcp_options_set_urgent(fd);
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
}

/* Begins to connect to the next address. Returns false when there is none. */
static bool connect_next(struct outgoing *out)
{
    int share = out->req != nullptr ? CONNECTS_PER_TIMEOUT : out->addresses.count;
    while (!out->ended && out->tried < out->addresses.count) {
        const struct sockaddr *address =
            (const struct sockaddr *)&out->addresses.items[out->tried++];
        uv_tcp_t *tcp = raft_malloc(sizeof(*tcp));
        CHECK(tcp != nullptr);
        int rv = uv_tcp_init_ex(out->t->loop, tcp, address->sa_family);
        if (rv != 0) {
            out->error = uv_strerror(rv);
            raft_free(tcp);
            continue;
        }
        out->stream = (uv_stream_t *)tcp;
        out->stream->data = out;
        out->connect.data = out;
        tune(out, tcp);
        out->connecting = true;
        out->deadline_ms = clock_monotonic_ms() + out->t->timeout_ms / share;
        rv = uv_tcp_connect(&out->connect, tcp, address, on_connected);
        if (rv != 0) {
            out->error = uv_strerror(rv);
            stream_close(out);
        }
        return true;
    }
    return false;
}

static void wake(void *arg)
{
    uv_async_send(arg);
}

/* Waits for the name server only if no address is known. The loop goes on in either case, so that
 * nothing is reported before the caller has returned. */
static void resolving_start(struct outgoing *out)
{
    struct hosts *hosts = out->t->hosts;
    CHECK(uv_async_init(out->t->loop, &out->resolved, resolving_end) == 0);
    out->resolved.data = out;
    out->resolving = true;
    out->wait =
        (struct hosts_wait){.foreign = out->hello.to == 0, .wake = wake, .arg = &out->resolved};
    if (!hosts_numeric(out->host, out->port, &out->addresses)) {
        hosts_find(hosts, out->host, out->port, &out->addresses);
        hosts_look_up(hosts, out->host, &out->wait);
    }
    if (out->addresses.count > 0)
        resolving_end(&out->resolved);
}

/* Returns 0, or RAFT_NOCONNECTION when the address is not valid. */
static int outgoing_start(struct outgoing *out, const char *address)
{
    struct transport *t = out->t;
    struct address a;
    if (!address_of_broker(slice_from_text(address), ADDRESS_NEEDS_PORT, &a))
        return RAFT_NOCONNECTION;
    snprintf(out->host, sizeof(out->host), "%s", a.host);
    out->port = a.port;
    out->address = mem_strdup(address);
    out->deadline_ms = clock_monotonic_ms() + t->timeout_ms;
    resolving_start(out);
    list_push_back(&t->outgoing, &out->link);
    transport_sweep_start(t);
    return 0;
}

int transport_raft_connect(struct raft_uv_transport *raft, struct raft_uv_connect *req, raft_id id,
                           const char *address, raft_uv_connect_cb cb)
{
    struct outgoing *out = mem_zalloc(sizeof(*out));
    out->t = raft->impl;
    out->req = req;
    out->req_cb = cb;
    out->t->callbacks.introduce(out->t->callbacks.arg, &out->hello);
    out->hello.kind = TRANSPORT_RAFT;
    out->hello.to = id;
    int rv = outgoing_start(out, out->t->callbacks.locate(out->t->callbacks.arg, id, address));
    if (rv != 0)
        outgoing_free(out);
    return rv;
}

const char *transport_ask_error(const struct transport *t)
{
    return t->ask_error;
}

void transport_ask(struct transport *t, const char *address, const struct transport_hello *hello,
                   transport_ask_done *done, void *arg)
{
    struct outgoing *out = mem_zalloc(sizeof(*out));
    out->t = t;
    out->hello = *hello;
    out->done = done;
    out->arg = arg;
    if (outgoing_start(out, address) != 0) {
        LOG_WARN("cannot ask a node of the quorum", "address=%s reason=\"bad address\"", address);
        t->ask_error = "bad address";
        done(arg, nullptr);
        outgoing_free(out);
    }
}

void outgoing_sweep(struct transport *t, int64_t now_ms)
{
    LIST_FOR_EACH (out, &t->outgoing, struct outgoing, link) {
        if (now_ms < out->deadline_ms)
            continue;
        if (out->connecting) {
            out->error = uv_strerror(UV_ETIMEDOUT);
            remember(out, out->tried);
            stream_close(out);
        } else if (!out->closing) {
            outgoing_end(out);
        }
    }
}

void outgoing_abort(struct transport *t, bool all)
{
    LIST_FOR_EACH (out, &t->outgoing, struct outgoing, link) {
        if (all || out->req != nullptr) {
            out->canceled = true;
            outgoing_end(out);
        }
    }
}

bool outgoing_has_raft(const struct transport *t)
{
    LIST_FOR_EACH (out, &t->outgoing, struct outgoing, link) {
        if (out->req != nullptr)
            return true;
    }
    return false;
}
