/*
 * What is written lies in a ring that both ends share, and a packet only says up to which position
 * the reader may see it. A packet that arrives is acknowledged at once, if the way back is open.
 * After a loss the sender pauses, and begins again at the last acknowledged byte.
 */
#include "tests/world/machine/tcp.h"

#include <errno.h>
#include <poll.h>

#include "tests/world/machine/packets.h"
#include "tests/world/machine/turns.h"

/* These are Linux's. */
constexpr int SEGMENT_BYTES = 1448;
constexpr int64_t FIRST_BACKOFF_NS = 200 * MS_NS;
constexpr int64_t SYN_BACKOFF_NS = SECOND_NS;
constexpr int64_t BACKOFF_NS_MAX = 120 * SECOND_NS;
constexpr int64_t CONNECT_TIMEOUT_NS = 127 * SECOND_NS;
constexpr int64_t DATA_TIMEOUT_NS = 925 * SECOND_NS;
constexpr int64_t ORPHAN_TIMEOUT_NS = 100 * SECOND_NS;
constexpr int PROBES_MAX = 9;
constexpr int THIN_SEGMENTS_MAX = 3;
constexpr int THIN_REPEATS_MAX = 6;
constexpr int FIRST_OWN_PORT = 32768;

/* Connections take turns on a thin link, each for so long. */
constexpr int64_t SHARE_NS = 5 * MS_NS;

enum kind { SYN, SYN_ACK, DATA, RESET, SEND_AGAIN, PROBE, WINDOW_PROBE };

static int index_of(struct socket s)
{
    return (int)(s.connection - shared->connections);
}

static struct socket other_side(struct socket s)
{
    return (struct socket){s.connection, !s.side};
}

static struct link *link_of(struct socket s)
{
    return &shared->model.links[tcp_end(s)->host][tcp_peer(s)->host];
}

uint32_t tcp_trip_us(struct socket s)
{
    return (uint32_t)MAX((link_of(s)->delay_ns + link_of(other_side(s))->delay_ns) / 1000, 1);
}

static uint8_t *ring_at(struct socket s, int64_t position, int64_t *bytes_to_end)
{
    int64_t offset = (position - tcp_end(s)->ring_base) % RING_BYTES;
    *bytes_to_end = RING_BYTES - offset;
    return shared->rings[index_of(s)][s.side] + offset;
}

static bool has_peer_ended_stream(struct socket s)
{
    return tcp_peer(s)->arrived > tcp_peer(s)->written;
}

static int64_t unread_bytes(struct socket s)
{
    const struct end *peer = tcp_peer(s);
    return MIN(peer->arrived, peer->written) - peer->read;
}

static int64_t free_bytes(const struct end *e)
{
    return MIN(shared->model.window_bytes, RING_BYTES) - (e->written - e->read);
}

static bool has_room(const struct end *e)
{
    return free_bytes(e) >= shared->model.window_bytes / 3;
}

uint32_t tcp_events(struct socket s)
{
    const struct end *e = tcp_end(s);
    if (e->listens)
        return e->unaccepted > 0 ? POLLIN : 0;
    if (e->is_broken)
        return POLLIN | POLLOUT | POLLHUP | POLLRDHUP | (e->error != 0 ? POLLERR : 0);
    if (!e->is_connected)
        return e->is_connecting ? 0 : POLLOUT | POLLHUP;
    bool reads_ended = e->has_shut_reads || has_peer_ended_stream(s);
    bool writes = e->has_shut_writes || has_room(e);
    return (unread_bytes(s) > 0 ? POLLIN : 0) | (reads_ended ? POLLIN | POLLRDHUP : 0) |
           (writes ? POLLOUT : 0) | (reads_ended && e->has_shut_writes ? POLLHUP : 0);
}

static bool still_waits(const struct waiter *w)
{
    return w->events != 0 && shared->threads[w->thread].waits == w->waits;
}

void tcp_wake_me(struct socket s, uint32_t events)
{
    struct waiter *w = tcp_end(s)->waiters;
    int thread = (int)(own_thread - shared->threads);
    w += still_waits(w) && w->thread != thread;
    if (still_waits(w) && w->thread != thread)
        give_up("three threads wait for one socket");
    events |= POLLERR | POLLHUP | (still_waits(w) ? w->events : 0);
    *w = (struct waiter){thread, own_thread->waits, events};
}

static void announce(struct socket s)
{
    struct end *e = tcp_end(s);
    e->changes++;
    for (struct waiter *w = e->waiters; w < e->waiters + 2; w++)
        if (still_waits(w) && (w->events & tcp_events(s)) != 0)
            turn_wake(&shared->threads[w->thread]);
}

static void schedule(struct socket s, enum kind kind, int64_t at_ns)
{
    packets_add((struct packet){.at_ns = at_ns,
                                .kind = kind,
                                .connection = index_of(s),
                                .number = s.connection->number,
                                .side = s.side,
                                .round = tcp_end(s)->round,
                                .position = tcp_end(s)->sent});
}

/* The packets of one connection do not overtake each other. */
static void send_packet(struct socket s, enum kind kind, int64_t leaves_ns)
{
    struct end *e = tcp_end(s);
    const struct link *link = link_of(s);
    int64_t arrives_ns = leaves_ns + link->delay_ns + chance_below(link->jitter_ns);
    e->last_arrival_ns = MAX(e->last_arrival_ns, arrives_ns);
    schedule(s, kind, e->last_arrival_ns);
}

/* Sends what is written. It is held while a thin link is busy with its last packet, and after a
 * loss until one segment has come through. */
static void send_data(struct socket s)
{
    struct end *e = tcp_end(s);
    struct link *link = link_of(s);
    int64_t size = e->written + e->has_shut_writes - e->sent, leaves_ns = shared->model.now_ns;
    if (size == 0 || e->is_held || e->is_broken || e->state == END_GONE)
        return;
    if (e->backoff_ns != 0)
        size = MIN(size, SEGMENT_BYTES);
    if (link->bytes_per_s != 0) {
        size = MIN(size, MAX(SEGMENT_BYTES, link->bytes_per_s * SHARE_NS / SECOND_NS));
        leaves_ns = MAX(leaves_ns, link->busy_until_ns) + size * SECOND_NS / link->bytes_per_s;
        link->busy_until_ns = leaves_ns;
    }
    e->is_held = e->backoff_ns != 0 || link->bytes_per_s != 0;
    if (e->is_held && e->backoff_ns == 0)
        schedule(s, SEND_AGAIN, leaves_ns);
    e->sent += size;
    link->bytes += size;
    send_packet(s, DATA, leaves_ns);
}

static void forget(struct socket s)
{
    tcp_end(s)->state = END_GONE;
    s.connection->exists = tcp_peer(s)->state != END_GONE;
}

static void break_off(struct socket s, int error)
{
    struct end *e = tcp_end(s);
    if (e->state == END_CLOSED)
        forget(s);
    if (e->state == END_GONE || e->is_broken)
        return;
    e->is_broken = true;
    e->is_connecting = false;
    e->error = error == ECONNRESET && has_peer_ended_stream(s) ? EPIPE : error;
    announce(s);
}

/* Whether a packet of this end reaches the other host now. */
static bool gets_through(struct socket s)
{
    const struct link *opened = link_of((struct socket){s.connection, 0});
    int port = s.connection->ends[1].port;
    return !link_of(s)->is_cut && !shared->model.hosts[tcp_peer(s)->host].is_off &&
           opened->closed_port != ANY_PORT && opened->closed_port != port;
}

static bool is_lost(struct socket s)
{
    return !gets_through(s) || chance_one_in(link_of(s)->loses_one_in);
}

/* What TCP_THIN_LINEAR_TIMEOUTS does. */
static bool keeps_its_pause(const struct end *e)
{
    return e->spares_thin_streams && e->is_connected && e->repeats <= THIN_REPEATS_MAX &&
           e->written - e->acknowledged <= THIN_SEGMENTS_MAX * SEGMENT_BYTES;
}

static void back_off(struct socket s)
{
    struct end *e = tcp_end(s);
    int64_t now_ns = shared->model.now_ns;
    if (e->backoff_ns == 0) {
        e->stalled_since_ns = now_ns;
        e->repeats = e->doublings = 0;
        e->backoff_ns =
            e->is_connecting ? SYN_BACKOFF_NS : FIRST_BACKOFF_NS + 2 * link_of(s)->delay_ns;
    } else if (!keeps_its_pause(e)) {
        e->doublings++;
        e->backoff_ns = MIN(2 * e->backoff_ns, BACKOFF_NS_MAX);
    }
    e->round++;
    e->sent = e->acknowledged;
    e->is_held = true;
    int64_t again_ns = now_ns + e->backoff_ns;
    if (e->user_timeout_ns != 0)
        again_ns = MIN(again_ns, MAX(now_ns, e->stalled_since_ns + e->user_timeout_ns));
    schedule(s, SEND_AGAIN, again_ns);
}

static void on_send_again(struct socket s)
{
    struct end *e = tcp_end(s);
    int64_t timeout_ns = e->user_timeout_ns != 0  ? e->user_timeout_ns
                         : e->is_connecting       ? CONNECT_TIMEOUT_NS
                         : e->state == END_CLOSED ? ORPHAN_TIMEOUT_NS
                                                  : DATA_TIMEOUT_NS;
    if (e->backoff_ns != 0 && shared->model.now_ns - e->stalled_since_ns >= timeout_ns) {
        break_off(s, ETIMEDOUT);
        return;
    }
    e->retransmissions += e->backoff_ns != 0;
    e->repeats += e->backoff_ns != 0;
    e->is_held = false;
    if (e->is_connecting && e->state == END_OPEN)
        send_packet(s, SYN, shared->model.now_ns);
    else
        send_data(s);
}

static struct connection *listener_at(int host, int port)
{
    for (int i = 0; i < shared->connections_count; i++) {
        struct connection *c = &shared->connections[i];
        if (c->exists && c->ends[0].listens && c->ends[0].host == host && c->ends[0].port == port)
            return c;
    }
    return nullptr;
}

static void on_syn(struct socket s)
{
    struct end *peer = tcp_peer(s);
    if (is_lost(s) || !gets_through(other_side(s))) {
        back_off(s);
        return;
    }
    struct connection *listener = listener_at(peer->host, peer->port);
    send_packet(other_side(s), listener != nullptr ? SYN_ACK : RESET, shared->model.now_ns);
    if (listener == nullptr)
        return;
    peer->state = END_OPEN;
    peer->is_connected = true;
    peer->process = listener->ends[0].process;
    s.connection->listener = (int)(listener - shared->connections);
    listener->ends[0].unaccepted++;
    announce((struct socket){listener, 0});
}

static void on_syn_ack(struct socket receiver)
{
    struct end *e = tcp_end(receiver);
    if (e->state != END_OPEN) {
        send_packet(receiver, RESET, shared->model.now_ns);
        return;
    }
    e->is_connecting = e->is_held = false;
    e->is_connected = true;
    e->backoff_ns = 0;
    announce(receiver);
}

/* Whether a probe of this end gets a reset. */
static bool is_forgotten(struct socket s)
{
    const struct end *peer = tcp_peer(s);
    return gets_through(s) && gets_through(other_side(s)) &&
           (peer->state == END_GONE || peer->is_broken);
}

/* A sender that waits for its reader has no packet on its way. So it probes, with pauses that
 * double. The user timeout counts even if the probes are answered. */
static void window_probe(struct socket s)
{
    struct end *e = tcp_end(s);
    int64_t now_ns = shared->model.now_ns;
    if (!e->probes_window)
        e->full_since_ns = now_ns;
    e->probes_window =
        e->state == END_OPEN && !e->is_broken && e->acknowledged >= e->written && !has_room(e);
    if (!e->probes_window)
        return;
    int64_t end_ns = e->user_timeout_ns != 0 ? e->full_since_ns + e->user_timeout_ns : INT64_MAX;
    int64_t pause_ns = MIN(now_ns - e->full_since_ns + FIRST_BACKOFF_NS, BACKOFF_NS_MAX);
    if (now_ns >= end_ns)
        break_off(s, ETIMEDOUT);
    else if (is_forgotten(s))
        break_off(s, ECONNRESET);
    else
        schedule(s, WINDOW_PROBE, MIN(now_ns + pause_ns, end_ns));
}

static void on_data(struct socket s, int64_t position)
{
    struct end *e = tcp_end(s), *peer = tcp_peer(s);
    bool arrives = !is_lost(s);
    bool has_bytes = MIN(position, e->written) > e->arrived;
    bool is_refused =
        peer->state == END_GONE || peer->is_broken || (peer->state == END_CLOSED && has_bytes);
    if (arrives && !is_refused && position > e->arrived) {
        e->arrived = position;
        announce(other_side(s));
    }
    if (!arrives || !gets_through(other_side(s))) {
        back_off(s);
        return;
    }
    if (is_refused) {
        if (peer->state == END_CLOSED)
            forget(other_side(s));
        send_packet(other_side(s), RESET, shared->model.now_ns);
        back_off(s); /* the reset may be lost, too */
        return;
    }
    /* If the answer is lost, so is the acknowledgement in it. Either end may repeat first. */
    e->retransmissions += chance_one_in(2 * link_of(other_side(s))->loses_one_in);
    e->acknowledged = position;
    if (!e->probes_window)
        window_probe(s);
    if (e->state == END_CLOSED && position > e->written) {
        forget(s);
    } else if (e->backoff_ns != 0) {
        e->backoff_ns = 0;
        e->is_held = false;
        send_data(s);
    }
}

static void on_probe(struct socket s)
{
    struct end *e = tcp_end(s);
    if (e->state != END_OPEN || e->is_broken)
        return;
    bool is_answered = gets_through(s) && gets_through(other_side(s));
    e->failed_probes = is_answered ? 0 : e->failed_probes + 1;
    if (is_forgotten(s))
        break_off(s, ECONNRESET);
    else if (e->failed_probes > PROBES_MAX)
        break_off(s, ETIMEDOUT);
    else
        schedule(s, PROBE, shared->model.now_ns + e->probe_ns);
}

static void on_packet(const struct packet *p)
{
    struct socket s = {&shared->connections[p->connection], p->side};
    if (!s.connection->exists || s.connection->number != p->number)
        return;
    bool is_void = p->round != tcp_end(s)->round;
    if (p->kind == RESET && gets_through(s))
        break_off(other_side(s), tcp_peer(s)->is_connecting ? ECONNREFUSED : ECONNRESET);
    else if (p->kind == SYN_ACK)
        on_syn_ack(other_side(s));
    else if (p->kind == PROBE)
        on_probe(s);
    else if (p->kind == WINDOW_PROBE)
        window_probe(s);
    else if (p->kind == SYN && !is_void)
        on_syn(s);
    else if (p->kind == DATA && !is_void)
        on_data(s, p->position);
    else if (p->kind == SEND_AGAIN && !is_void)
        on_send_again(s);
}

int64_t tcp_deliver(void)
{
    while (packets_next_ns() <= shared->model.now_ns) {
        struct packet p = packets_take();
        on_packet(&p);
    }
    return packets_next_ns();
}

struct socket tcp_open(int process)
{
    int i = 0;
    while (i < CONNECTIONS_MAX && shared->connections[i].exists)
        i++;
    if (i == CONNECTIONS_MAX)
        give_up("there are too many connections");
    shared->connections_count = MAX(shared->connections_count, i + 1);
    int64_t number = ++shared->connections_made;
    shared->connections[i] =
        (struct connection){.exists = true,
                            .listener = NOBODY,
                            .number = number,
                            .ends[0] = {.state = END_OPEN,
                                        .process = process,
                                        .host = shared->processes[process].host,
                                        .port = FIRST_OWN_PORT + (int)(number % FIRST_OWN_PORT)}};
    return (struct socket){&shared->connections[i], 0};
}

int tcp_listen(struct socket s)
{
    struct end *e = tcp_end(s);
    if (!e->listens && listener_at(e->host, e->port) != nullptr)
        return -EADDRINUSE;
    e->listens = true;
    return 0;
}

void tcp_connect(struct socket s, int host, int port)
{
    tcp_end(s)->is_connecting = true;
    tcp_peer(s)->host = host;
    tcp_peer(s)->port = port;
    send_packet(s, SYN, shared->model.now_ns);
}

int tcp_accept(struct socket listener, struct socket *out)
{
    struct connection *oldest = nullptr;
    for (int i = 0; tcp_end(listener)->unaccepted > 0 && i < shared->connections_count; i++) {
        struct connection *c = &shared->connections[i];
        if (c->exists && c->listener == index_of(listener) &&
            (oldest == nullptr || c->number < oldest->number))
            oldest = c;
    }
    if (oldest == nullptr)
        return -EAGAIN;
    oldest->listener = NOBODY;
    tcp_end(listener)->unaccepted--;
    *out = (struct socket){oldest, 1};
    return 0;
}

/* An error is reported once. */
static int take_error(struct end *e, int afterwards)
{
    int error = e->error != 0 ? e->error : afterwards;
    e->error = 0;
    return -error;
}

ssize_t tcp_room(struct socket s, uint8_t **at)
{
    struct end *e = tcp_end(s);
    if (e->is_broken || e->has_shut_writes)
        return take_error(e, EPIPE);
    if (!e->is_connected)
        return e->is_connecting ? -EAGAIN : -ENOTCONN;
    if (e->read == e->written) /* so that most connections only ever touch one page */
        e->ring_base = e->written;
    int64_t bytes_to_end;
    *at = ring_at(s, e->written, &bytes_to_end);
    return free_bytes(e) > 0 ? MIN(free_bytes(e), bytes_to_end) : -EAGAIN;
}

void tcp_wrote(struct socket s, int64_t size)
{
    if (has_room(tcp_end(s)))
        tcp_end(s)->full_since_ns = shared->model.now_ns;
    tcp_end(s)->written += size;
    trace_add(size);
    send_data(s);
}

ssize_t tcp_peek(struct socket s, int64_t skip, const uint8_t **at)
{
    struct end *e = tcp_end(s);
    int64_t size = unread_bytes(s) - skip, bytes_to_end;
    if (size > 0) {
        *at = ring_at(other_side(s), tcp_peer(s)->read + skip, &bytes_to_end);
        return MIN(size, bytes_to_end);
    }
    if (skip > 0 || e->has_shut_reads || has_peer_ended_stream(s))
        return 0;
    if (e->is_broken)
        return take_error(e, 0);
    return e->is_connected || e->is_connecting ? -EAGAIN : -ENOTCONN;
}

void tcp_took(struct socket s, int64_t size)
{
    bool had_room = tcp_events(other_side(s)) & POLLOUT;
    tcp_peer(s)->read += size;
    tcp_peer(s)->full_since_ns = shared->model.now_ns;
    if (!had_room)
        announce(other_side(s));
}

void tcp_keep_alive(struct socket s)
{
    struct end *e = tcp_end(s);
    if (!e->keeps_alive || e->probe_ns == 0 || e->has_probe_timer)
        return;
    e->has_probe_timer = true;
    schedule(s, PROBE, shared->model.now_ns + e->probe_ns);
}

void tcp_shutdown(struct socket s, bool reads, bool writes)
{
    struct end *e = tcp_end(s);
    e->has_shut_reads |= reads;
    e->has_shut_writes |= writes;
    send_data(s);
    announce(s);
}

void tcp_close(struct socket s)
{
    struct end *e = tcp_end(s);
    for (struct socket waiting; e->listens && tcp_accept(s, &waiting) == 0;) {
        tcp_end(waiting)->drops_at_close = true;
        tcp_close(waiting);
    }
    bool can_send = e->is_connected && !e->is_broken && !shared->model.hosts[e->host].is_off;
    bool is_sent = e->acknowledged > e->written;
    if (can_send && (e->drops_at_close || unread_bytes(s) > 0)) {
        send_packet(s, RESET, shared->model.now_ns);
    } else if (can_send && !is_sent) {
        e->state = END_CLOSED;
        tcp_shutdown(s, true, true);
        return;
    }
    e->listens = false;
    forget(s);
}

void tcp_close_all(int process)
{
    int host = shared->processes[process].host;
    for (int i = 0; i < 2 * shared->connections_count; i++) {
        struct socket s = {&shared->connections[i / 2], i % 2};
        const struct end *e = tcp_end(s);
        if (!s.connection->exists || e->host != host)
            continue;
        /* Those that are not accepted yet go with their listener. */
        bool is_queued = s.side == 1 && s.connection->listener != NOBODY;
        if (e->state == END_OPEN && e->process == process && !is_queued)
            tcp_close(s);
        else if (e->state == END_CLOSED && shared->model.hosts[host].is_off)
            forget(s);
    }
}
