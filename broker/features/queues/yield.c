/*
 * Prepares queues for a planned change of leader. They hand out nothing more, store their locks,
 * and wait for their members. Only then the handover of the partition begins.
 *
 * Stored locks alone would not do. Kafka's clients drop their acknowledgements as soon as they know
 * of another leader, so their records would come again.
 *
 * A demoted leader has no time for this.
 */
#include <unistd.h>

#include "broker/core/cluster/handover.h"
#include "broker/features/queues/queue_internal.h"
#include "coord/image/demotion.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/handover.h"

constexpr int LOOK_US = 10000;
constexpr int TELL_MS = 1000;

bool queue_yields(const struct queue *q)
{
    return q->yield_ms != 0 || q->phase == QUEUE_LEAVING || atomic_load(&q->queues->draining);
}

/* Returns true while the change has to wait. */
static bool yield_step(struct queue *q) HOLDS(q->lock)
{
    int64_t now_ms = clock_monotonic_ms();
    if (q->yield_ms == 0)
        q->yield_ms = now_ms;
    if (q->waited_ms == 0 &&
        (!share_awaits_answers(&q->sp) || now_ms - q->yield_ms >= q->settings.handover_ms)) {
        q->waited_ms = now_ms;
        q->tell_after_ms = 0; /* a node that stops takes no events later */
    }
    queue_settle(q);
    if (!q->started || q->phase == QUEUE_GONE)
        return false;
    return q->waited_ms == 0 || (!share_is_stored(&q->sp, share_last_number(&q->sp)) &&
                                 now_ms - q->waited_ms < HANDOVER_STORE_MS);
}

static void yield_call_off(struct queue *q) HOLDS(q->lock)
{
    if (q->yield_ms == 0 || atomic_load(&q->queues->draining))
        return;
    q->yield_ms = q->waited_ms = 0;
    queue_settle(q);
}

void queues_put_off(void *state, const struct image *img, struct map *handovers)
{
    struct queues *s = state;
    struct queue_list list = queues_list(s, (1 << QUEUE_LEAVING) - 1);
    FOR_EACH (each, list.queues.items, list.queues.count) {
        struct queue *q = *each;
        struct handover_key key = {q->row.topic_id, q->row.partition};
        const struct image_topic *topic = image_find_topic_by_id(img, key.topic_id);
        const struct image_partition *p = image_find_partition(topic, key.partition);
        if (p == nullptr || p->leader != s->parts.self->id)
            continue;
        mutex_lock(&q->lock);
        if (p->successor < 0 ||
            demotion_hands_over(img, topic->id, key.partition, p->leader, p->successor))
            yield_call_off(q);
        else if (yield_step(q))
            map_put(handovers, MAP_KEY(key), s);
        mutex_unlock(&q->lock);
    }
    queue_list_deinit(&list);
}

void queues_drain(void *state)
{
    struct queues *s = state;
    int64_t tell_ms = clock_monotonic_ms() + TELL_MS;
    atomic_store(&s->draining, true);
    struct queue_list list = queues_list(s, (1 << QUEUE_GONE) - 1);
    for (;; usleep(LOOK_US)) {
        int waiting = 0;
        FOR_EACH (each, list.queues.items, list.queues.count) {
            struct queue *q = *each;
            mutex_lock(&q->lock);
            waiting += yield_step(q);
            mutex_unlock(&q->lock);
        }
        if (waiting == 0)
            break;
        if (clock_monotonic_ms() >= tell_ms) {
            LOG_INFO("waiting for the held records of queues",
                     "partitions=%d limit=share.handover.wait.ms", waiting);
            tell_ms = INT64_MAX;
        }
    }
    queue_list_deinit(&list);
}
