/* Keeps the limits and counts what was copied. */
#include "broker/core/cluster/replica_throttle.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/config/node_settings.h"
#include "coord/image/image_diff.h"
#include "coord/image/image_resources.h"
#include "coord/image/min_isr.h"
#include "coord/image/topic_config.h"
#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "proto/base/thread.h"
#include "proto/text/names.h"

/* A partition may be this far ahead of its rate, because the size of a fetch is not known in
 * advance. */
constexpr int AHEAD_MS = 100;
/* If no replica gets in sync for this long, the rate for moves is doubled. This repeats. */
constexpr int PATIENCE_MS = 60000;

/* The first one that applies counts. A pause is a limit whose bytes are never used up. */
enum limit_kind { LIMIT_PAUSE, LIMIT_LEADER, LIMIT_FOLLOWER, LIMIT_MOVES, LIMIT_NONE };

/* Sets of kinds, with one bit for each. */
#define PAUSE          (1u << LIMIT_PAUSE)
#define LEADER_RATES   (1u << LIMIT_LEADER)
#define FOLLOWER_RATES (1u << LIMIT_FOLLOWER | 1u << LIMIT_MOVES)

struct limit {
    int64_t rate;   /* bytes per second; 0: no limit */
    double free_ms; /* the time by which the copied bytes are used up at this rate */
};

struct replica_throttle {
    const struct config *config;
    int32_t node_id;
    _Atomic unsigned in_force; /* a set of kinds; the others need no lock */
    struct mutex lock;
    struct limit limits[LIMIT_NONE]; /* guarded by lock */
    int arriving;                    /* guarded by lock: replicas that move here */
    _Atomic int64_t arrived_ms;      /* when that number last changed */
    struct image *newest;            /* guarded by lock; NULL: none yet */
};

struct replica_throttle *replica_throttle_new(const struct config *config)
{
    struct replica_throttle *t = mem_zalloc(sizeof(*t));
    t->config = config;
    t->node_id = (int32_t)config_number(config, CONFIG_NODE_ID);
    mutex_init(&t->lock);
    t->limits[LIMIT_PAUSE].free_ms = INFINITY;
    return t;
}

void replica_throttle_free(struct replica_throttle *t)
{
    if (t == nullptr)
        return;
    image_unref(t->newest);
    mutex_deinit(&t->lock);
    free(t);
}

/* --- The metadata --- */

static int64_t rate_of(const struct image *img, int32_t node_id, struct slice name)
{
    struct slice value = image_broker_config(img, node_id, name);
    if (slice_is_null(value))
        value = image_cluster_config(img, name);
    char text[24] = "";
    if (value.size == 0 || value.size >= sizeof(text))
        return 0;
    memcpy(text, value.data, value.size);
    int64_t rate = strtoll(text, nullptr, 10);
    return rate > 0 && rate < INT64_MAX ? rate : 0;
}

/* `topic` may be NULL. */
static int arriving_at(const struct image_topic *topic, int32_t node_id)
{
    int count = 0;
    for (int32_t i = 0; topic != nullptr && i < topic->partitions_count; i++)
        count +=
            ids_contain(topic->partitions[i].adding, topic->partitions[i].adding_count, node_id);
    return count;
}

/* Bytes that were copied ahead are used up at the new rate. Otherwise one batch at a very low rate
 * would stop the copying for hours, also after the rate was raised. */
static void rate_set(struct limit *l, int64_t rate)
{
    if (rate == l->rate)
        return;
    double now_ms = (double)clock_monotonic_ms(), ahead_ms = MAX(l->free_ms - now_ms, 0.0);
    l->free_ms = rate > 0 ? now_ms + ahead_ms * (double)l->rate / (double)rate : 0;
    l->rate = rate;
}

/* Needs the lock. */
static void limit_switch(struct replica_throttle *t, enum limit_kind kind, bool on)
{
    atomic_store(&t->in_force, (atomic_load(&t->in_force) & ~(1u << kind)) | (unsigned)on << kind);
}

void replica_throttle_published(struct replica_throttle *t, struct image *img)
{
    int64_t rates[] = {
        [LIMIT_LEADER] = rate_of(img, t->node_id, SLICE("leader.replication.throttled.rate")),
        [LIMIT_FOLLOWER] = rate_of(img, t->node_id, SLICE("follower.replication.throttled.rate")),
        [LIMIT_MOVES] = node_setting_number(t->config, img, CONFIG_REPLICA_MOVE_RATE)};
    mutex_lock(&t->lock);
    struct image *before = t->newest;
    int arriving = t->arriving;
    struct image_diff diff = image_diff_begin(before, img, false);
    while (image_diff_next(&diff))
        arriving += arriving_at(diff.after, t->node_id) - arriving_at(diff.before, t->node_id);
    t->newest = image_ref(img);
    if (arriving != t->arriving)
        atomic_store(&t->arrived_ms, clock_monotonic_ms());
    t->arriving = arriving;
    for (enum limit_kind kind = LIMIT_LEADER; kind < LIMIT_NONE; kind++) {
        rate_set(&t->limits[kind], rates[kind]);
        limit_switch(t, kind, rates[kind] > 0 && (kind != LIMIT_MOVES || arriving > 0));
    }
    mutex_unlock(&t->lock);
    image_unref(before);
}

void replica_throttle_pause(struct replica_throttle *t, bool paused)
{
    mutex_lock(&t->lock);
    limit_switch(t, LIMIT_PAUSE, paused);
    mutex_unlock(&t->lock);
}

/* --- Which limit applies --- */

/* The list has entries of a partition and a broker, "0:101,1:102", or is "*". */
static bool list_names(struct slice list, int32_t partition, int32_t replica)
{
    char wanted[32];
    snprintf(wanted, sizeof(wanted), "%d:%d", partition, replica);
    return slice_equals_text(slice_trim(list), "*") || names_have(list, slice_from_text(wanted));
}

/* For a replica outside the ISR. */
static bool applies(const struct replica_throttle *t, enum limit_kind kind, const struct image *img,
                    const struct image_topic *topic, int32_t partition)
{
    static const char *const LISTS[] = {[LIMIT_LEADER] = "leader.replication.throttled.replicas",
                                        [LIMIT_FOLLOWER] =
                                            "follower.replication.throttled.replicas"};
    const struct image_partition *p = &topic->partitions[partition];
    if (kind == LIMIT_PAUSE) {
        int setting = min_isr_setting(img, topic);
        return p->isr_count >= min_isr_of(img, setting, p->replicas_count, p->adding_count);
    }
    if (kind == LIMIT_MOVES)
        return ids_contain(p->adding, p->adding_count, t->node_id);
    return list_names(image_topic_config(topic, slice_from_text(LISTS[kind])), partition,
                      t->node_id);
}

/* Returns the first of these kinds that limits what this replica copies, or LIMIT_NONE. A client
 * is the replica -1, and has no limit here. */
static enum limit_kind limit_of(const struct replica_throttle *t, unsigned kinds,
                                const struct image *img, const struct image_topic *topic,
                                int32_t partition, int32_t replica)
{
    const struct image_partition *p = image_find_partition(topic, partition);
    if (replica < 0 || p == nullptr || ids_contain(p->isr, p->isr_count, replica))
        return LIMIT_NONE;
    kinds &= atomic_load(&t->in_force);
    for (enum limit_kind kind = 0; kind < LIMIT_NONE; kind++)
        if (kinds >> kind & 1 && applies(t, kind, img, topic, partition))
            return kind;
    return LIMIT_NONE;
}

/* A follower has no image at hand. */
static enum limit_kind own_limit(struct replica_throttle *t, unsigned kinds, struct uuid topic_id,
                                 int32_t partition)
{
    if ((kinds & atomic_load(&t->in_force)) == 0)
        return LIMIT_NONE;
    mutex_lock(&t->lock);
    struct image *img = t->newest != nullptr ? image_ref(t->newest) : nullptr;
    mutex_unlock(&t->lock);
    const struct image_topic *topic = img ? image_find_topic_by_id(img, topic_id) : nullptr;
    enum limit_kind kind =
        topic ? limit_of(t, kinds, img, topic, partition, t->node_id) : LIMIT_NONE;
    image_unref(img);
    return kind;
}

/* --- Copying --- */

static int doublings_of(const struct replica_throttle *t, enum limit_kind kind)
{
    if (kind != LIMIT_MOVES)
        return 0;
    int64_t arrived_ms = atomic_load(&t->arrived_ms);
    int64_t waited_ms = clock_monotonic_ms() - arrived_ms;
    return (int)MIN(waited_ms / PATIENCE_MS, 10);
}

static bool waits(struct replica_throttle *t, enum limit_kind kind)
{
    if (kind == LIMIT_NONE)
        return false;
    mutex_lock(&t->lock);
    bool over = t->limits[kind].free_ms > (double)clock_monotonic_ms() + AHEAD_MS;
    mutex_unlock(&t->lock);
    return over;
}

static void count(struct replica_throttle *t, enum limit_kind kind, size_t bytes)
{
    if (kind == LIMIT_NONE)
        return;
    int64_t now_ms = clock_monotonic_ms();
    mutex_lock(&t->lock);
    struct limit *l = &t->limits[kind];
    if (l->rate > 0)
        l->free_ms = MAX(l->free_ms, (double)now_ms) +
                     (double)bytes * 1000 / (double)l->rate / (1 << doublings_of(t, kind));
    mutex_unlock(&t->lock);
}

bool replica_throttle_follower_waits(struct replica_throttle *t, struct uuid topic_id,
                                     int32_t partition, bool *limited, int *doublings)
{
    enum limit_kind kind = own_limit(t, PAUSE | FOLLOWER_RATES, topic_id, partition);
    *limited = kind != LIMIT_NONE;
    *doublings = doublings_of(t, kind);
    return waits(t, kind);
}

void replica_throttle_follower_got(struct replica_throttle *t, struct uuid topic_id,
                                   int32_t partition, size_t bytes)
{
    if (bytes > 0)
        count(t, own_limit(t, FOLLOWER_RATES, topic_id, partition), bytes);
}

bool replica_throttle_leader_waits(struct replica_throttle *t, const struct image *img,
                                   const struct image_topic *topic, int32_t partition,
                                   int32_t replica)
{
    return waits(t, limit_of(t, PAUSE | LEADER_RATES, img, topic, partition, replica));
}

void replica_throttle_leader_sent(struct replica_throttle *t, const struct image *img,
                                  const struct image_topic *topic, int32_t partition,
                                  int32_t replica, size_t bytes)
{
    if (bytes > 0)
        count(t, limit_of(t, LEADER_RATES, img, topic, partition, replica), bytes);
}
