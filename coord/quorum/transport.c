/* Opens and closes the transport, and has the functions that libraft calls. */
#include "coord/quorum/transport.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "coord/quorum/transport_internal.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/text/address.h"

constexpr int SWEEP_MS = 100;

void transport_accept_set(struct transport *t, bool on)
{
    t->accept_paused = !on;
    FOR_EACH (l, t->listeners, t->sockets.count)
        CHECK((on ? uv_poll_start(l, UV_READABLE, transport_acceptable) : uv_poll_stop(l)) == 0);
}

static void on_sweep(uv_timer_t *timer)
{
    struct transport *t = timer->data;
    int64_t now_ms = clock_monotonic_ms();
    incoming_sweep(t, now_ms);
    outgoing_sweep(t, now_ms);
    if (t->accept_paused && !t->closing)
        transport_accept_set(t, true);
    if (list_is_empty(&t->incoming) && list_is_empty(&t->outgoing))
        uv_timer_stop(timer);
}

void transport_sweep_start(struct transport *t)
{
    if (!t->closing && !uv_is_active((uv_handle_t *)&t->sweeper))
        uv_timer_start(&t->sweeper, on_sweep, SWEEP_MS, SWEEP_MS);
}

/* --- Sockets --- */

int transport_encrypt(struct transport *t, int fd, bool accepted)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) < 0) {
        int err = -errno;
        LOG_WARN("could not encrypt a quorum connection", "errno=%d", -err);
        close(fd);
        return err;
    }
    t->callbacks.encrypt(t->callbacks.arg, fd, pair[1], accepted);
    return pair[0];
}

uv_stream_t *transport_stream(struct transport *t, int fd, bool local)
{
    union uv_any_handle *handle = raft_malloc(sizeof(*handle));
    CHECK(handle != nullptr);
    int rv = local ? uv_pipe_init(t->loop, &handle->pipe, 0) : uv_tcp_init(t->loop, &handle->tcp);
    if (rv != 0) {
        raft_free(handle);
        return nullptr;
    }
    rv = local ? uv_pipe_open(&handle->pipe, fd) : uv_tcp_open(&handle->tcp, fd);
    if (rv == 0)
        return &handle->stream;
    uv_close(&handle->handle, (uv_close_cb)raft_free);
    return nullptr;
}

/* --- Functions for libraft --- */

static int raft_side_init(struct raft_uv_transport *raft, raft_id id, const char *address)
{
    (void)raft, (void)id, (void)address;
    return 0;
}

static int raft_side_listen(struct raft_uv_transport *raft, raft_uv_accept_cb cb)
{
    struct transport *t = raft->impl;
    t->accept_cb = cb;
    greetings_start(t);
    return 0;
}

static void raft_side_closed(uv_timer_t *timer)
{
    struct transport *t = timer->data;
    if (outgoing_has_raft(t))
        return;
    uv_timer_stop(timer);
    t->raft_close_cb(&t->raft);
}

/* Must not call cb before it returns: libraft relies on that. */
static void raft_side_close(struct raft_uv_transport *raft, raft_uv_transport_close_cb cb)
{
    struct transport *t = raft->impl;
    t->accept_cb = nullptr;
    t->raft_close_cb = cb;
    uv_timer_stop(&t->greeter);
    outgoing_abort(t, false);
    uv_timer_start(&t->raft_closer, raft_side_closed, 0, 1);
}

struct raft_uv_transport *transport_raft(struct transport *t)
{
    return &t->raft;
}

/* --- Open and close --- */

int transport_open(uv_loop_t *loop, const char *bind_address, int connect_timeout_ms,
                   const struct transport_callbacks *callbacks, struct transport **out)
{
    *out = nullptr;
    struct address a;
    struct listening sockets;
    int err = address_split(bind_address, &a) ? addresses_listen(a.host, a.port, 128, &sockets)
                                              : -EADDRNOTAVAIL;
    if (err != 0) {
        LOG_ERROR("cannot listen for the quorum", "address=%s error=\"%s\"", bind_address,
                  strerror(-err));
        return err;
    }
    struct transport *t = mem_zalloc(sizeof(*t));
    t->loop = loop;
    t->callbacks = *callbacks;
    t->timeout_ms = connect_timeout_ms;
    t->sockets = sockets;
    t->hosts = callbacks->hosts != nullptr ? callbacks->hosts : hosts_new();
    hosts_report_to(t->hosts, callbacks->troubles);
    list_init(&t->incoming);
    list_init(&t->outgoing);
    t->raft.version = 1;
    t->raft.impl = t;
    t->raft.init = raft_side_init;
    t->raft.listen = raft_side_listen;
    t->raft.connect = transport_raft_connect;
    t->raft.close = raft_side_close;
    CHECK(uv_timer_init(loop, &t->sweeper) == 0);
    CHECK(uv_timer_init(loop, &t->raft_closer) == 0);
    CHECK(uv_timer_init(loop, &t->greeter) == 0);
    t->sweeper.data = t->raft_closer.data = t->greeter.data = t;
    for (int i = 0; i < sockets.count; i++) {
        CHECK(uv_poll_init(loop, &t->listeners[i], sockets.fds[i]) == 0);
        t->listeners[i].data = t;
    }
    t->handles = 3 + sockets.count;
    transport_accept_set(t, true);
    *out = t;
    return 0;
}

void transport_closed_maybe(struct transport *t)
{
    if (t->closing && t->handles == 0 && t->incoming_count == 0 && list_is_empty(&t->outgoing) &&
        t->closed != nullptr) {
        void (*closed)(void *) = t->closed;
        t->closed = nullptr;
        closed(t->closed_arg);
    }
}

static void handle_closed(uv_handle_t *handle)
{
    struct transport *t = handle->data;
    t->handles--;
    transport_closed_maybe(t);
}

void transport_close(struct transport *t, void (*closed)(void *arg), void *arg)
{
    t->closed = closed;
    t->closed_arg = arg;
    incoming_sweep(t, INT64_MAX);
    outgoing_abort(t, true);
    t->closing = true;
    FOR_EACH (l, t->listeners, t->sockets.count)
        uv_close((uv_handle_t *)l, handle_closed);
    uv_close((uv_handle_t *)&t->sweeper, handle_closed);
    uv_close((uv_handle_t *)&t->greeter, handle_closed);
    uv_close((uv_handle_t *)&t->raft_closer, handle_closed);
}

void transport_free(struct transport *t)
{
    if (t == nullptr)
        return;
    addresses_listen_close(&t->sockets);
    if (t->callbacks.hosts == nullptr)
        hosts_free(t->hosts);
    FOR_EACH (g, t->greeted.items, t->greeted.count)
        free(*g);
    vec_deinit(&t->greeted);
    vec_deinit(&t->accepted);
    free(t);
}
