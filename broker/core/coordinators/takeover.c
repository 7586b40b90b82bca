/* Asks the other brokers whether they know that slots have moved. */
#include "broker/core/coordinators/takeover.h"

#include <stdlib.h>

#include "broker/core/cluster/peers.h"
#include "coord/controller/controller.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/messages.h"

constexpr int ANSWER_MS = 2000;
constexpr int RETRY_MS = 20;
constexpr int64_t NEVER = INT64_MAX;

struct peer {
    int32_t node_id;
    int64_t heard;        /* index of the newest image that it has confirmed, -1: none */
    int64_t lease_end_ms; /* NEVER unless it is awaited although it is relieved */
    bool asking;
    bool failed; /* the failure is logged once, until the broker answers */
};

struct takeover {
    struct services parts; /* constant */
    void (*heard)(void *arg);
    void *arg;
    struct event *timer;
    int64_t wanted;
    VEC(struct peer) peers;
};

/* An AwaitImage request without an answer yet. */
struct asked {
    struct takeover *t;
    int32_t node_id;
    int64_t index;
};

static struct peer *peer_find(const struct takeover *t, int32_t node_id)
{
    FOR_EACH (p, t->peers.items, t->peers.count)
        if (p->node_id == node_id)
            return p;
    return nullptr;
}

static struct peer *peer_get(struct takeover *t, int32_t node_id)
{
    struct peer *p = peer_find(t, node_id);
    if (p != nullptr)
        return p;
    vec_push(&t->peers, ((struct peer){.node_id = node_id, .heard = -1, .lease_end_ms = NEVER}));
    return &t->peers.items[t->peers.count - 1];
}

static void again_after(struct takeover *t, int64_t delay_ms)
{
    struct timeval after = {.tv_usec = delay_ms * 1000};
    if (t->timer != nullptr && !evtimer_pending(t->timer, nullptr))
        event_add(t->timer, &after);
}

static void answered(void *arg, int err, const void *response)
{
    thread_assert(&NET);
    (void)response;
    struct asked *a = arg;
    struct takeover *t = a->t;
    struct peer *p = peer_get(t, a->node_id);
    p->asking = false;
    if (err == 0)
        p->heard = MAX(p->heard, a->index);
    else if (!p->failed && t->timer != nullptr)
        LOG_INFO("a broker has not heard yet which groups are coordinated here, asking again",
                 "broker=%d error=\"%s\"", a->node_id, strerror(-err));
    p->failed = err != 0;
    free(a);
    if (t->timer == nullptr)
        return;
    /* Ask again later, not here: the client that called this function may have to be replaced. */
    if (p->heard < t->wanted)
        again_after(t, err == 0 ? 0 : RETRY_MS);
    if (err == 0)
        t->heard(t->arg);
}

static void peer_ask(struct takeover *t, struct peer *p, const struct image_broker *b)
{
    thread_assert(&NET);
    if (p->asking || p->heard >= t->wanted)
        return;
    struct client *client = peers_client(t->parts.peers, t->parts.thread, b);
    if (client == nullptr) {
        again_after(t, RETRY_MS);
        return;
    }
    struct asked *a = mem_zalloc(sizeof(*a));
    *a = (struct asked){.t = t, .node_id = p->node_id, .index = t->wanted};
    p->asking = true;
    struct await_image_request in;
    await_image_request_init(&in);
    in.index = a->index;
    client_send(client, API_AWAIT_IMAGE, 0, &in, ANSWER_MS, answered, a);
}

/* Returns true if the broker may still take itself for a coordinator. A fenced broker has no lease,
 * and a leaving one gave up its slots before it asked to leave. */
static bool may_speak(const struct takeover *t, const struct image_broker *b)
{
    return b->node_id != t->parts.self->id && !b->fenced && !b->shutting_down;
}

/* A relieved broker is awaited only for the time of a lease. */
static void lease_outlast(struct takeover *t, struct peer *p, const struct image *img)
{
    const struct config *c = t->parts.config;
    if (p->heard >= t->wanted || !broker_is_relieved(img, p->node_id)) {
        p->lease_end_ms = NEVER;
        return;
    }
    int64_t now_ms = clock_monotonic_ms();
    int64_t lease_ms = controller_lease_ms(config_number(c, CONFIG_SESSION_TIMEOUT_MS),
                                           config_number(c, CONFIG_QUORUM_ELECTION_MS));
    p->lease_end_ms = MIN(p->lease_end_ms, now_ms + lease_ms);
    again_after(t, RETRY_MS);
    if (now_ms > p->lease_end_ms)
        p->heard = t->wanted;
}

static void ask_all(struct takeover *t)
{
    thread_assert(&NET);
    struct image *img = quorum_image(t->parts.quorum);
    for (int i = 0; img != nullptr && i < img->brokers_count; i++) {
        const struct image_broker *b = img->brokers[i];
        if (may_speak(t, b))
            peer_ask(t, peer_get(t, b->node_id), b);
    }
    image_unref(img);
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    struct takeover *t = arg;
    struct image *img = quorum_image(t->parts.quorum);
    FOR_EACH (p, t->peers.items, t->peers.count)
        lease_outlast(t, p, img);
    image_unref(img);
    ask_all(t);
    t->heard(t->arg);
}

void takeover_ask(struct takeover *t, int64_t index)
{
    t->wanted = MAX(t->wanted, index);
    again_after(t, RETRY_MS);
    ask_all(t);
}

int64_t takeover_heard(const struct takeover *t, const struct image *img)
{
    int64_t heard = INT64_MAX;
    for (int i = 0; i < img->brokers_count; i++) {
        const struct image_broker *b = img->brokers[i];
        if (!may_speak(t, b))
            continue;
        const struct peer *p = peer_find(t, b->node_id);
        heard = MIN(heard, p != nullptr ? p->heard : -1);
    }
    return heard;
}

struct takeover *takeover_new(const struct services *parts, void (*heard)(void *), void *arg)
{
    struct takeover *t = mem_zalloc(sizeof(*t));
    *t = (struct takeover){.parts = *parts, .heard = heard, .arg = arg, .wanted = -1};
    t->timer = evtimer_new(parts->thread->base, on_timer, t);
    CHECK(t->timer != nullptr);
    return t;
}

void takeover_stop(struct takeover *t)
{
    event_free(t->timer);
    t->timer = nullptr;
}

void takeover_free(struct takeover *t)
{
    if (t == nullptr)
        return;
    vec_deinit(&t->peers);
    free(t);
}
