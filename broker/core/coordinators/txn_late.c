/* The newest connection of each producer. */
#include "broker/core/coordinators/txn_late.h"

#include <stdlib.h>

#include "proto/base/map.h"
#include "proto/base/thread.h"

constexpr int PRODUCERS_MAX = 100000; /* about 15 MB */
constexpr int64_t FORGET_US =
    3600 * INT64_C(1000000); /* a kernel stops sending again after minutes */

struct newest {
    int64_t connected_us; /* a request from an older connection is late */
    int64_t seen_us;
    int32_t slot_epoch;
};

struct txn_late {
    struct mutex lock;
    struct map producers; /* guarded by lock; -> struct newest, the most recently seen last */
};

struct txn_late *txn_late_new(void)
{
    struct txn_late *late = mem_zalloc(sizeof(*late));
    mutex_init(&late->lock);
    return late;
}

void txn_late_free(struct txn_late *late)
{
    MAP_FOR_EACH (entry, &late->producers)
        free(entry->value);
    map_deinit(&late->producers);
    mutex_deinit(&late->lock);
    free(late);
}

static void make_room(struct map *producers, int64_t now_us)
{
    struct map_entry *entry;
    while ((entry = map_next(producers, nullptr)) != nullptr) {
        const struct newest *n = entry->value;
        if (producers->count < PRODUCERS_MAX && now_us - n->seen_us < FORGET_US)
            return;
        free(map_remove(producers, entry->key));
    }
}

bool txn_late_note(struct txn_late *late, const struct txn_arrival *a, int64_t now_us)
{
    /* With the epoch in the key, a fenced producer says nothing about its successor. With the id,
     * which needs an ACL, a client says nothing about the producers of others. */
    int64_t key[] = {a->channel, a->slot, hash_bytes(a->transactional_id), a->producer_id,
                     a->epoch};
    mutex_lock(&late->lock);
    struct newest *n = map_remove(&late->producers, MAP_KEY(key));
    if (n == nullptr) {
        make_room(&late->producers, now_us);
        n = mem_zalloc(sizeof(*n));
        n->slot_epoch = a->slot_epoch;
    }
    if (a->slot_epoch > n->slot_epoch) {
        n->slot_epoch = a->slot_epoch;
        n->connected_us += !a->adds;
    }
    bool is_late = a->connected_us < n->connected_us;
    n->connected_us = MAX(n->connected_us, a->connected_us);
    n->seen_us = now_us;
    map_put(&late->producers, MAP_KEY(key), n);
    mutex_unlock(&late->lock);
    return is_late;
}
