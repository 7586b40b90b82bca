/* Keeps the limits and counts what was copied. */
#include "broker/core/cluster/replica_throttle.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/core/config/node_settings.h"
#include "coord/image/image_diff.h"
#include "coord/image/image_resources.h"
#include "coord/image/topic_config.h"
#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "proto/base/thread.h"
#include "proto/text/names.h"

/* A partition may be this far ahead of its rate, because the size of a fetch is not known in
 * advance. */
#define AHEAD_MS 100
/* If no replica gets in sync for this long, the rate for moves is doubled. This repeats. */
#define PATIENCE_MS 60000

enum limit_kind { LIMIT_LEADER, LIMIT_FOLLOWER, LIMIT_MOVES, LIMITS_COUNT };

struct limit {
    int64_t rate;   /* bytes per second; 0: no limit */
    double free_ms; /* the time by which the copied bytes are used up at this rate */
};

struct replica_throttle {
    const struct config *config;
    int32_t node_id;
    _Atomic bool idle[LIMITS_COUNT]; /* true: no limit, and no need for the lock */
    _Atomic bool paused;
    struct mutex lock;
    struct limit limits[LIMITS_COUNT]; /* guarded by lock */
    int arriving;                      /* guarded by lock: replicas that move here */
    int64_t arrived_ms;                /* guarded by lock: when that number last changed */
    struct image *newest;              /* guarded by lock; NULL: none yet */
};

struct replica_throttle *replica_throttle_new(const struct config *config)
{
    struct replica_throttle *t = mem_zalloc(sizeof(*t));
    t->config = config;
    t->node_id = (int32_t)config_number(config, CONFIG_NODE_ID);
    mutex_init(&t->lock);
    for (int i = 0; i < LIMITS_COUNT; i++)
        atomic_init(&t->idle[i], true);
    return t;
}

void replica_throttle_free(struct replica_throttle *t)
{
    if (t == NULL)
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
    int64_t rate = strtoll(text, NULL, 10);
    return rate > 0 && rate < INT64_MAX ? rate : 0;
}

/* `topic` may be NULL. */
static int arriving_at(const struct image_topic *topic, int32_t node_id)
{
    int count = 0;
    for (int32_t i = 0; topic != NULL && i < topic->partitions_count; i++)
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

void replica_throttle_published(struct replica_throttle *t, struct image *img)
{
    int64_t rates[LIMITS_COUNT] = {
        rate_of(img, t->node_id, SLICE("leader.replication.throttled.rate")),
        rate_of(img, t->node_id, SLICE("follower.replication.throttled.rate")),
        node_setting_number(t->config, img, CONFIG_REPLICA_MOVE_RATE)};
    mutex_lock(&t->lock);
    struct image *before = t->newest;
    int arriving = t->arriving;
    struct image_diff diff = image_diff_begin(before, img, false);
    while (image_diff_next(&diff))
        arriving += arriving_at(diff.after, t->node_id) - arriving_at(diff.before, t->node_id);
    t->newest = image_ref(img);
    if (arriving != t->arriving)
        t->arrived_ms = clock_monotonic_ms();
    t->arriving = arriving;
    for (int i = 0; i < LIMITS_COUNT; i++) {
        rate_set(&t->limits[i], rates[i]);
        atomic_store(&t->idle[i], rates[i] == 0 || (i == LIMIT_MOVES && arriving == 0));
    }
    mutex_unlock(&t->lock);
    image_unref(before);
}

/* The list has entries of a partition and a broker, "0:101,1:102", or is "*". */
static bool list_names(struct slice list, int32_t partition, int32_t replica)
{
    char wanted[32];
    snprintf(wanted, sizeof(wanted), "%d:%d", partition, replica);
    return slice_equals_text(slice_trim(list), "*") || names_have(list, slice_from_text(wanted));
}

static bool is_named(const struct image_topic *topic, const char *setting, int32_t partition,
                     int32_t replica)
{
    return list_names(image_topic_config(topic, slice_from_text(setting)), partition, replica);
}

/* --- Copying --- */

static struct image *newest_image(struct replica_throttle *t)
{
    mutex_lock(&t->lock);
    struct image *img = t->newest != NULL ? image_ref(t->newest) : NULL;
    mutex_unlock(&t->lock);
    return img;
}

void replica_throttle_pause(struct replica_throttle *t, bool paused)
{
    atomic_store(&t->paused, paused);
}

static bool is_paused(struct replica_throttle *t, struct uuid topic_id, int32_t partition,
                      int32_t replica)
{
    struct image *img = atomic_load(&t->paused) ? newest_image(t) : NULL;
    const struct image_topic *topic = img ? image_find_topic_by_id(img, topic_id) : NULL;
    const struct image_partition *p = topic ? image_find_partition(topic, partition) : NULL;
    bool paused = p != NULL && !ids_contain(p->isr, p->isr_count, replica) &&
                  p->isr_count >= topic_config_number(img, topic, "min.insync.replicas", NULL);
    image_unref(img);
    return paused;
}

/* Needs the lock. */
static int64_t rate_now(const struct replica_throttle *t, enum limit_kind kind, int64_t now_ms)
{
    int64_t doublings = kind == LIMIT_MOVES ? (now_ms - t->arrived_ms) / PATIENCE_MS : 0;
    return t->limits[kind].rate << MIN(doublings, 10);
}

static bool waits(struct replica_throttle *t, enum limit_kind kind)
{
    mutex_lock(&t->lock);
    bool over = t->limits[kind].rate > 0 &&
                t->limits[kind].free_ms > (double)clock_monotonic_ms() + AHEAD_MS;
    mutex_unlock(&t->lock);
    return over;
}

static void count(struct replica_throttle *t, enum limit_kind kind, size_t bytes)
{
    int64_t now_ms = clock_monotonic_ms();
    mutex_lock(&t->lock);
    struct limit *l = &t->limits[kind];
    if (l->rate > 0)
        l->free_ms = MAX(l->free_ms, (double)now_ms) +
                     (double)bytes * 1000 / (double)rate_now(t, kind, now_ms);
    mutex_unlock(&t->lock);
}

/* Returns which of a follower's limits apply to this partition, one bit for each. */
static unsigned follower_limits(struct replica_throttle *t, struct uuid topic_id, int32_t partition)
{
    bool named = !atomic_load(&t->idle[LIMIT_FOLLOWER]),
         moves = !atomic_load(&t->idle[LIMIT_MOVES]);
    if (!named && !moves)
        return 0;
    struct image *img = newest_image(t);
    const struct image_topic *topic = img ? image_find_topic_by_id(img, topic_id) : NULL;
    const struct image_partition *p = topic ? image_find_partition(topic, partition) : NULL;
    unsigned limits = 0;
    if (p != NULL && !ids_contain(p->isr, p->isr_count, t->node_id)) {
        if (named &&
            is_named(topic, "follower.replication.throttled.replicas", partition, t->node_id))
            limits |= 1u << LIMIT_FOLLOWER;
        else if (moves && ids_contain(p->adding, p->adding_count, t->node_id))
            limits |= 1u << LIMIT_MOVES;
    }
    image_unref(img);
    return limits;
}

bool replica_throttle_follower_waits(struct replica_throttle *t, struct uuid topic_id,
                                     int32_t partition, bool *limited)
{
    unsigned limits = follower_limits(t, topic_id, partition);
    *limited = limits != 0;
    return is_paused(t, topic_id, partition, t->node_id) ||
           ((limits & 1u << LIMIT_FOLLOWER) && waits(t, LIMIT_FOLLOWER)) ||
           ((limits & 1u << LIMIT_MOVES) && waits(t, LIMIT_MOVES));
}

void replica_throttle_follower_got(struct replica_throttle *t, struct uuid topic_id,
                                   int32_t partition, size_t bytes)
{
    unsigned limits = bytes > 0 ? follower_limits(t, topic_id, partition) : 0;
    if (limits & 1u << LIMIT_FOLLOWER)
        count(t, LIMIT_FOLLOWER, bytes);
    if (limits & 1u << LIMIT_MOVES)
        count(t, LIMIT_MOVES, bytes);
}

static bool leader_limits(const struct replica_throttle *t, const struct image_topic *topic,
                          int32_t partition, int32_t replica)
{
    if (replica < 0 || topic == NULL || atomic_load(&t->idle[LIMIT_LEADER]))
        return false;
    const struct image_partition *p = image_find_partition(topic, partition);
    return p != NULL && !ids_contain(p->isr, p->isr_count, replica) &&
           is_named(topic, "leader.replication.throttled.replicas", partition, t->node_id);
}

bool replica_throttle_leader_waits(struct replica_throttle *t, const struct image_topic *topic,
                                   int32_t partition, int32_t replica)
{
    return (replica >= 0 && topic != NULL && is_paused(t, topic->id, partition, replica)) ||
           (leader_limits(t, topic, partition, replica) && waits(t, LIMIT_LEADER));
}

void replica_throttle_leader_sent(struct replica_throttle *t, const struct image_topic *topic,
                                  int32_t partition, int32_t replica, size_t bytes)
{
    if (bytes > 0 && leader_limits(t, topic, partition, replica))
        count(t, LIMIT_LEADER, bytes);
}
