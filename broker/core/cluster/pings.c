/* One connection to each peer, with one ping on its way at a time. */
#include "broker/core/cluster/pings.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "coord/controller/health.h"
#include "proto/base/clock.h"

constexpr int UNUSED_MS = 10000; /* without a topic, no write waits for a link */
constexpr int SELDOM_MS = 900;
constexpr int VERSION_WITH_TARGET =
    5;                          /* of ApiVersions: only the broker that is meant accepts it */
constexpr int DOWN_MS = 400;    /* by this time the peer's machine has acknowledged a ping */
constexpr int BUSY_STALLS = 15; /* a peer that gets its pings may be busy for so many stall times */
constexpr int OFTEN_MS = 100;
constexpr int64_t NEVER = INT64_MAX;

struct pinged {
    struct pings *all;
    int32_t node_id;
    int64_t epoch;
    struct client *client;
    bool under_way;
    int64_t sent_ms;
    bool blocked;          /* the last ping was refused or cut off, so the peer is not just busy */
    bool cut;              /* not even its machine has taken that ping */
    int64_t unanswered_ms; /* when the oldest ping without an answer was sent, or NEVER */
    uint32_t resent;       /* client_retransmissions() when the last ping was sent */
    uint32_t losses;       /* one bit for each of the last HEALTH_PINGS answers */
};

struct pings {
    struct pings_parts parts;
    struct event *timer; /* pending only while pings are sent often */
    bool often;
    int64_t sent_ms;
    VEC(struct pinged *) peers;
};

static void trouble_tell(const struct pinged *peer, int err) ON(NET)
{
    struct troubles *t = peer->all->parts.self->troubles;
    char where[QUORUM_ADDRESS_SIZE];
    client_address(peer->client, where, sizeof(where));
    if (err == -EREMCHG)
        troubles_note(t, TROUBLE_BROKER_PORT, peer->node_id, where, "another broker answers there");
    else if (err != 0)
        troubles_note(t, TROUBLE_BROKER_PORT, peer->node_id, where,
                      client_error_text(peer->client, err));
    else if (__builtin_popcount(peer->losses) >= HEALTH_LOSSES)
        troubles_note(t, TROUBLE_BROKER_PORT, peer->node_id, where, "packets are lost");
    else
        troubles_clear(t, TROUBLE_BROKER_PORT, peer->node_id, nullptr);
}

/* A peer at its limit of connections closes a new one, and this node may lack a descriptor. The
 * followers' connections are older, and go on working. */
static bool is_silence(int err)
{
    return err != 0 && err != -ECONNRESET && err != -EPIPE && err != -EMFILE && err != -ENFILE;
}

static void answered(void *arg, int err, const void *response)
{
    const struct api_versions_response *r = response;
    thread_assert(&NET);
    struct pinged *peer = arg;
    peer->under_way = false;
    if (err == -ECANCELED)
        return;
    if (err == 0 && r->error_code == ERR_REBOOTSTRAP_REQUIRED)
        err = -EREMCHG;
    if (err != -ETIMEDOUT) { /* pings_turn() has seen how far such a ping got */
        peer->blocked = is_silence(err);
        peer->cut = err == -EHOSTUNREACH || err == -ENETUNREACH;
    }
    if (!is_silence(err)) {
        peer->unanswered_ms = NEVER;
        peer->losses = peer->losses << 1 | (client_retransmissions(peer->client) > peer->resent);
    }
    trouble_tell(peer, err);
}

static struct pinged *pinged_get(struct pings *p, const struct image_broker *b)
{
    FOR_EACH (peer, p->peers.items, p->peers.count)
        if ((*peer)->node_id == b->node_id)
            return *peer;
    struct pinged *peer = mem_alloc(sizeof(*peer));
    *peer =
        (struct pinged){.all = p, .node_id = b->node_id, .epoch = b->epoch, .unanswered_ms = NEVER};
    vec_push(&p->peers, peer);
    return peer;
}

static void pinged_free(struct pinged *peer) ON(NET)
{
    troubles_clear(peer->all->parts.self->troubles, TROUBLE_BROKER_PORT, peer->node_id, nullptr);
    client_free(peer->client);
    free(peer);
}

static void ping(struct pings *p, const struct image *img, const struct image_broker *b) ON(NET)
{
    struct pinged *peer = pinged_get(p, b);
    if (peer->under_way ||
        !peers_connect(p->parts.peers, p->parts.thread, b, "millrace-ping", &peer->client))
        return;
    struct api_versions_request in;
    api_versions_request_init(&in);
    in.client_software_name = SLICE("millrace");
    in.client_software_version = SLICE("ping");
    in.cluster_id = img->cluster_id;
    in.node_id = b->node_id;
    peer->under_way = true;
    peer->sent_ms = p->sent_ms;
    peer->resent = client_retransmissions(peer->client);
    peer->unanswered_ms = MIN(peer->unanswered_ms, p->sent_ms);
    client_log_nothing(peer->client);
    client_send(peer->client, API_API_VERSIONS, VERSION_WITH_TARGET, &in, p->parts.stall_ms,
                answered, peer);
}

/* A peer that is only fenced keeps its losses, which may be the cause. */
static void absent_drop(struct pings *p, const struct image *img) ON(NET)
{
    for (size_t i = p->peers.count; i-- > 0;) {
        struct pinged *peer = p->peers.items[i];
        if (image_find_registration(img, peer->node_id, peer->epoch) == nullptr) {
            vec_remove(&p->peers, i);
            pinged_free(peer);
        } else if (!image_broker_here(img, peer->node_id)) {
            peer->unanswered_ms = NEVER;
            troubles_clear(p->parts.self->troubles, TROUBLE_BROKER_PORT, peer->node_id, nullptr);
        }
    }
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    struct pings *p = arg;
    struct image *img = quorum_image(p->parts.quorum);
    p->sent_ms = clock_monotonic_ms();
    absent_drop(p, img);
    FOR_EACH (b, img->brokers, img->brokers_count)
        if ((*b)->node_id != p->parts.self->id && image_broker_here(img, (*b)->node_id))
            ping(p, img, *b);
    image_unref(img);
    if (p->often)
        event_add(p->timer, &(struct timeval){.tv_usec = OFTEN_MS * 1000});
}

void pings_turn(struct pings *p, const struct image *img, bool often)
{
    p->often = often;
    FOR_EACH (peer, p->peers.items, p->peers.count)
        if ((*peer)->under_way && clock_monotonic_ms() - (*peer)->sent_ms >= DOWN_MS)
            (*peer)->blocked = (*peer)->cut = !client_has_delivered((*peer)->client);
    int64_t pause_ms = img->topics_count > 0 ? SELDOM_MS : UNUSED_MS;
    if (clock_monotonic_ms() - p->sent_ms >= (often ? OFTEN_MS : pause_ms))
        event_active(p->timer, EV_TIMEOUT, 0);
}

static int64_t silent_for_ms(const struct pinged *peer, int64_t now_ms)
{
    return now_ms - MIN(peer->unanswered_ms, now_ms);
}

bool pings_most_are_down(struct pings *p)
{
    size_t down = 0;
    int64_t now_ms = clock_monotonic_ms();
    FOR_EACH (peer, p->peers.items, p->peers.count)
        down += silent_for_ms(*peer, now_ms) >= DOWN_MS && !(*peer)->cut;
    return 2 * down >= p->peers.count;
}

void pings_report(const struct pings *p, struct arena *arena, struct broker_hello_request *in)
{
    int64_t now_ms = clock_monotonic_ms();
    in->links = broker_hello_link_array(arena, (int32_t)p->peers.count);
    FOR_EACH (each, p->peers.items, p->peers.count) {
        const struct pinged *peer = *each;
        int64_t silent_ms = silent_for_ms(peer, now_ms);
        /* If the busiest broker gave way, the next one would become the busiest. */
        if (!peer->blocked && silent_ms < BUSY_STALLS * p->parts.stall_ms)
            silent_ms = 0;
        if (silent_ms >= OFTEN_MS || peer->losses != 0)
            in->links[in->links_count++] =
                (struct broker_hello_link){.peer = peer->node_id,
                                           .silent_ms = silent_ms,
                                           .losses = (int8_t)__builtin_popcount(peer->losses)};
    }
}

struct pings *pings_start(const struct pings_parts *parts)
{
    struct pings *p = mem_zalloc(sizeof(*p));
    p->parts = *parts;
    p->timer = evtimer_new(parts->thread->base, on_timer, p);
    CHECK(p->timer != nullptr);
    return p;
}

void pings_stop(struct pings *p)
{
    FOR_EACH (peer, p->peers.items, p->peers.count)
        pinged_free(*peer);
    vec_deinit(&p->peers);
    event_free(p->timer);
    free(p);
}
