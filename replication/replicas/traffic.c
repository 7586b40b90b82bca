/* Counters of each topic on this node. */
#include "replication/replicas/traffic.h"

#include <stdlib.h>

constexpr int SPREAD = 4; /* partitions N, N + 4, N + 8 … share a cache line */

struct traffic {
    struct traffic_counts counts[SPREAD];
    struct uuid topic_id;
    int refs; /* guarded by traffics.lock */
};

void traffics_init(struct traffics *all)
{
    mutex_init(&all->lock);
}

void traffics_deinit(struct traffics *all)
{
    map_deinit(&all->topics);
    mutex_deinit(&all->lock);
}

static struct traffic *traffic_new(struct uuid topic_id)
{
    struct traffic *t = aligned_alloc(alignof(struct traffic), sizeof(*t));
    CHECK(t != nullptr);
    memset(t, 0, sizeof(*t));
    t->topic_id = topic_id;
    return t;
}

struct traffic *traffic_ref(struct traffics *all, struct uuid topic_id)
{
    mutex_lock(&all->lock);
    struct traffic *t = map_find(&all->topics, MAP_KEY(topic_id));
    if (t == nullptr) {
        t = traffic_new(topic_id);
        map_put(&all->topics, MAP_KEY(topic_id), t);
    }
    t->refs++;
    mutex_unlock(&all->lock);
    return t;
}

static void traffic_sum(const struct traffic *t, uint64_t sums[TRAFFIC_KINDS])
{
    for (int i = 0; i < SPREAD; i++)
        for (int k = 0; k < TRAFFIC_KINDS; k++)
            sums[k] += atomic_load_explicit(&t->counts[i].of[k], memory_order_relaxed);
}

void traffic_unref(struct traffics *all, struct traffic *t)
{
    mutex_lock(&all->lock);
    bool last = --t->refs == 0;
    if (last) {
        traffic_sum(t, all->past);
        map_remove(&all->topics, MAP_KEY(t->topic_id));
    }
    mutex_unlock(&all->lock);
    if (last)
        free(t);
}

struct traffic_counts *traffic_counts(struct traffic *t, int32_t partition)
{
    return &t->counts[(uint32_t)partition % SPREAD];
}

bool traffic_read(struct traffics *all, struct uuid topic_id, uint64_t sums[TRAFFIC_KINDS])
{
    memset(sums, 0, sizeof(*sums) * TRAFFIC_KINDS);
    mutex_lock(&all->lock);
    const struct traffic *t = map_find(&all->topics, MAP_KEY(topic_id));
    if (t != nullptr)
        traffic_sum(t, sums);
    mutex_unlock(&all->lock);
    return t != nullptr;
}

void traffics_read(struct traffics *all, uint64_t sums[TRAFFIC_KINDS])
{
    mutex_lock(&all->lock);
    memcpy(sums, all->past, sizeof(all->past));
    MAP_FOR_EACH (entry, &all->topics)
        traffic_sum(entry->value, sums);
    mutex_unlock(&all->lock);
}
