/* Lets batches and a clean stop wait for handovers. */
#include "broker/core/cluster/handover.h"

#include <unistd.h>

#include "coord/image/image_shares.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "replication/partition/partition_handover.h"
#include "replication/replicas/reads/reads.h"

constexpr int LOOK_US = 1000;

static enum error_code stay_check(void *arg, struct partition *p)
{
    (void)arg;
    return partition_stays(p) ? ERR_NONE : ERR_NOT_LEADER_OR_FOLLOWER;
}

/* Only queues put a handover off. */
static bool is_put_off(struct replicas *replicas, const struct image *img, struct uuid topic_id,
                       int32_t index)
{
    int queues;
    (void)image_shares(img, &queues);
    struct replica *r = queues > 0 ? replicas_find_usable(replicas, topic_id, index) : nullptr;
    bool stays = replica_ask(r, stay_check, nullptr) == ERR_NONE;
    replica_unref(r);
    return stays;
}

bool handover_holds(const struct self *self, struct replicas *replicas, const struct image *img,
                    const struct image_topic *topic, int32_t index)
{
    if (!atomic_load(&self->handing_over) &&
        (topic->partitions[index].successor < 0 || is_put_off(replicas, img, topic->id, index)))
        return false;
    /* What a broker still leads when it is shutting down has no successor. */
    const struct image_broker *b = image_find_broker(img, self->id);
    return b != nullptr && !b->shutting_down && self_has_lease(self) &&
           !atomic_load(&self->stopping);
}

bool handover_has_successor(const struct image *img, int32_t node_id)
{
    bool found = false;
    for (int i = 0; img != nullptr && i < img->brokers_count; i++)
        found = found || (img->brokers[i]->node_id != node_id && !img->brokers[i]->fenced);
    return found;
}

struct verdicts {
    int64_t now_ms;
    int waiting, stalled;
};

static enum error_code verdict_count(void *arg, struct partition *p)
{
    struct verdicts *v = arg;
    enum handover_verdict verdict = partition_leave(p, v->now_ms);
    v->waiting += verdict == HANDOVER_WAITS;
    v->stalled += verdict == HANDOVER_STALLED;
    return ERR_NONE;
}

static void leave(void *arg, struct replica *r)
{
    (void)!replica_ask(r, verdict_count, arg); /* an offline replica has nothing to hand over */
}

void handover_begin(struct self *self, struct replicas *replicas, int64_t fence_ms)
{
    int64_t began_ms = clock_monotonic_ms(), leased_ms = began_ms;
    atomic_store(&self->handing_over, true);
    for (;; usleep(LOOK_US)) {
        struct verdicts v = {.now_ms = clock_monotonic_ms()};
        replicas_each(replicas, leave, &v);
        long waited_ms = (long)(v.now_ms - began_ms);
        if (v.waiting + v.stalled == 0) {
            LOG_INFO("followers have all, handing over", "waited_ms=%ld", waited_ms);
            return;
        }
        if (self_has_lease(self)) /* without one, followers cannot fetch */
            leased_ms = v.now_ms;
        if ((v.waiting == 0 && waited_ms >= fence_ms) || v.now_ms - leased_ms >= fence_ms) {
            LOG_WARN("followers have not fetched all in time, handing over anyway",
                     "partitions=%d waited_ms=%ld", v.waiting + v.stalled, waited_ms);
            return;
        }
    }
}
