/* Whether this node lives, and whether it is ready. */
#include "broker/metrics/probes.h"

#include "broker/net/net.h"
#include "broker/self.h"
#include "coord/quorum/quorum.h"
#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "replication/replicas.h"

#define STUCK_MS 30000
/* A replica that never comes back in sync must not keep clients away from the node for ever. */
#define CATCH_UP_MS 300000

struct probes {
    struct metrics_parts from;
    bool is_broker;
    _Atomic int64_t started_ms; /* 0: not yet */
    _Atomic int pings;          /* network threads that have not answered */
    /* HTTP thread only */
    int64_t pinged_ms;
    bool caught_up;
};

static void pong(void *arg)
{
    struct probes *p = arg;
    p->pings--;
}

/* Nothing waits here: a probe looks at the answers to the pings of an earlier one. */
static const char *why_not_live(struct probes *p)
{
    int64_t now_ms = clock_monotonic_ms();
    if (p->pings > 0)
        return now_ms - p->pinged_ms > STUCK_MS ? "A network thread is stuck.\n" : NULL;
    int count = p->from.net->count;
    p->pinged_ms = now_ms;
    p->pings = count;
    for (int i = 0; i < count; i++)
        net_call(&p->from.net->threads[i], pong, p);
    return NULL;
}

/* A partition without a leader does not count: it waits for another node. */
static bool is_in_sync(const struct image *img, int32_t id)
{
    FOR_EACH (topic, img->topics, img->topics_count)
        FOR_EACH (p, (*topic)->partitions, (*topic)->partitions_count)
            if (p->leader >= 0 && ids_contain(p->replicas, p->replicas_count, id) &&
                !ids_contain(p->isr, p->isr_count, id) &&
                !ids_contain(p->adding, p->adding_count, id))
                return false;
    return true;
}

static const char *why_not_ready(struct probes *p)
{
    const struct self *self = p->from.self;
    if (self->handing_over || self->resigned)
        return "The node is stopping.\n";
    if (!replicas_loaded(p->from.replicas))
        return "The logs are being loaded.\n";
    if (p->started_ms == 0)
        return "The node waits for the cluster.\n";
    if (!p->is_broker) {
        struct quorum_status status;
        quorum_status(p->from.quorum, &status);
        return status.leader_id < 0 ? "The quorum has no leader.\n" : NULL;
    }
    if (self->fenced || !self_has_lease(self))
        return "The broker has lost contact with the controller.\n";
    struct image *img = quorum_image(p->from.quorum);
    p->caught_up = p->caught_up || clock_monotonic_ms() - p->started_ms > CATCH_UP_MS ||
                   (img != NULL && is_in_sync(img, self->id));
    image_unref(img);
    return p->caught_up ? NULL : "Replicas of this broker are not in sync yet.\n";
}

bool probes_serve(struct probes *p, struct answer *a)
{
    bool live = strcmp(answer_path(a), "/livez") == 0;
    if (!live && strcmp(answer_path(a), "/readyz") != 0)
        return false;
    if (answer_refuses_changes(a))
        return true;
    const char *why = live ? why_not_live(p) : why_not_ready(p);
    answer_text(a, why != NULL ? HTTP_SERVUNAVAIL : HTTP_OK, why != NULL ? why : "ok\n");
    return true;
}

struct probes *probes_new(const struct metrics_parts *from, bool is_broker)
{
    struct probes *p = mem_zalloc(sizeof(*p));
    p->from = *from;
    p->is_broker = is_broker;
    return p;
}

void probes_started(struct probes *p)
{
    p->started_ms = clock_monotonic_ms();
}

void probes_free(struct probes *p)
{
    free(p);
}
