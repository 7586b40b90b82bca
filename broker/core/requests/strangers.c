/* Closes strangers to make room for others. */
#include "broker/core/requests/strangers.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "broker/core/requests/login.h"
#include "broker/core/requests/server.h"
#include "proto/base/clock.h"

/* While other clients wait for room, a client has this long to send its first byte, and to finish
 * its handshake and login. */
constexpr int SILENT_MS = 250;
constexpr int SLOW_MS = 5000;

void strangers_leave(struct conn *c)
{
    if (c->stranger)
        atomic_fetch_sub(&listener_strangers(c->listener)->count, 1);
    c->stranger = false;
}

void strangers_count_end(const struct conn *c, enum stranger_end end)
{
    if (c->stranger)
        atomic_fetch_add(&listener_strangers(c->listener)->closed[end], 1);
}

/* Strangers are closed until a quarter of the limit is free. */
static bool is_crowded(const struct strangers *s)
{
    int most = atomic_load(&s->count_max);
    return atomic_load(&s->count) >= most - most / 4;
}

/* The kernel is asked, because it also sees the bytes of a TLS handshake. */
static bool is_silent(int fd)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
           info.tcpi_bytes_received == 0;
}

static bool waits_for_node(const struct conn *c)
{
    uint8_t byte;
    return !list_is_empty(&c->requests) ||
           (c->reading && recv(c->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0);
}

static bool is_stuck(const struct conn *c, int64_t now_ms)
{
    thread_assert(&NET);
    int64_t used_ms =
        c->login != nullptr ? login_used_ms(c->login, now_ms) : now_ms - c->last_active_ms;
    return used_ms > SLOW_MS ? !waits_for_node(c) : used_ms > SILENT_MS && is_silent(c->fd);
}

/* A thread's oldest connections come first. */
static void make_room(void *arg)
{
    thread_assert(&NET);
    struct net_thread *thread = arg;
    int64_t now_ms = clock_monotonic_ms();
    LIST_FOR_EACH (c, &thread->conns, struct conn, link) {
        if (c->stranger && c->login == nullptr && tls_is_open(c->tls))
            strangers_leave(c); /* its handshake is done, and it needs no login */
        if (c->stranger && is_crowded(listener_strangers(c->listener)) && is_stuck(c, now_ms)) {
            strangers_count_end(c, STRANGER_NO_ROOM);
            strangers_leave(c);
            conn_close(c, nullptr);
        }
    }
}

void strangers_make_room(struct net *net)
{
    for (int i = 0; i < net->count; i++)
        if (&net->threads[i] != net_control_thread(net))
            net_call(&net->threads[i], make_room, &net->threads[i]);
}
