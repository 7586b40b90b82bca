/* Asks every live broker to wait for the newest image. */
#include "broker/core/cluster/barrier.h"

#include <stdlib.h>

#include "broker/core/cluster/wiring.h"
#include "coord/image/level.h"
#include "proto/messages.h"

constexpr int WAIT_MS_MAX = 2000; /* the limit for a broker that hangs and is not fenced yet */

struct barrier_waiter {
    struct net_thread *thread;
    void (*done)(void *arg);
    void *arg;
    int open; /* this node, and the others together */
};

static void one_done(void *arg)
{
    struct barrier_waiter *w = arg;
    if (--w->open > 0)
        return;
    w->done(w->arg);
    free(w);
}

/* Runs on any thread. */
static void applied_here(void *arg)
{
    struct barrier_waiter *w = arg;
    net_call(w->thread, one_done, w);
}

static void answered(void *arg, int32_t node_id, int err, const void *response)
{
    /* The change is made. So it is no reason for an error if a broker is gone or too slow. */
    (void)arg, (void)node_id, (void)err, (void)response;
}

void barrier_wait(const struct barrier *b, struct net_thread *thread, void (*done)(void *arg),
                  void *arg)
{
    struct image *img = quorum_image(b->quorum);
    struct barrier_waiter *w = mem_zalloc(sizeof(*w));
    *w = (struct barrier_waiter){.thread = thread, .done = done, .arg = arg, .open = 1};
    struct await_image_request in;
    await_image_request_init(&in);
    in.index = img != nullptr ? img->index : -1;
    struct peers_question question = {.api_key = API_AWAIT_IMAGE,
                                      .message = &in,
                                      .timeout_ms = WAIT_MS_MAX,
                                      .except = b->node_id,
                                      .answered = answered,
                                      .done = one_done,
                                      .arg = w};
    if (img != nullptr) {
        w->open++;
        peers_ask(b->peers, thread, img, &question);
    }
    /* A broker that was unregistered applies no image, and none does below the floor. */
    bool applies = img != nullptr && image_find_broker(img, b->node_id) != nullptr &&
                   !level_is_below_floor(img);
    image_unref(img);
    wiring_await(b->wiring, applies ? in.index : -1, applied_here, w);
}
