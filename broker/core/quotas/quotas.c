/* Counts what clients use of their quotas. */
#include "broker/core/quotas/quotas.h"

#include <stdlib.h>

#include "broker/core/quotas/quota_rate.h"
#include "proto/base/buffer.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"
#include "proto/base/thread.h"
#include "proto/base/vec.h"

constexpr int CLIENTS_MAX = 10000; /* with this many clients, the idle ones are removed */
constexpr int LOG_EVERY_MS = 60000;

/* What all clients that share one quota have used. They share a user, a client id, both, or an
 * address. */
struct bucket {
    struct quota_rate rate;     /* for all kinds except QUOTA_MUTATION */
    struct quota_tokens tokens; /* for QUOTA_MUTATION */
    int64_t logged_ms;
};

struct quotas {
    struct mutex lock;
    struct map buckets; /* guarded by lock; the key has the kind and the entity */
    size_t sweep_at;    /* guarded by lock */
};

struct quotas *quotas_new(void)
{
    struct quotas *qs = mem_zalloc(sizeof(*qs));
    mutex_init(&qs->lock);
    qs->sweep_at = CLIENTS_MAX;
    return qs;
}

void quotas_free(struct quotas *qs)
{
    if (qs == nullptr)
        return;
    MAP_FOR_EACH (entry, &qs->buckets)
        free(entry->value);
    map_deinit(&qs->buckets);
    mutex_deinit(&qs->lock);
    free(qs);
}

int64_t quota_limit_most(const struct quota_limit *limit)
{
    double most = limit->rate * (QUOTA_WINDOWS - 1);
    return most <= 0 || most > 1e18 ? INT64_MAX : MAX((int64_t)most, (int64_t)1);
}

/* Needs the lock. */
static void sweep(struct quotas *qs, int64_t now_ms)
{
    VEC(struct slice) idle = {0};
    MAP_FOR_EACH (entry, &qs->buckets) {
        const struct bucket *b = entry->value;
        if (quota_rate_is_idle(&b->rate, now_ms) && b->tokens.full_ms <= (double)now_ms)
            vec_push(&idle, entry->key);
    }
    for (size_t i = 0; i < idle.count; i++)
        free(map_remove(&qs->buckets, idle.items[i]));
    vec_deinit(&idle);
    qs->sweep_at = MAX(2 * qs->buckets.count, (size_t)CLIENTS_MAX);
}

/* Needs the lock. */
static struct bucket *bucket_get(struct quotas *qs, enum quota_kind kind, struct slice who,
                                 int64_t now_ms)
{
    struct buffer key = {0};
    buffer_printf(&key, "%d " SLICE_FMT, kind, SLICE_ARG(who));
    struct bucket *b = map_find(&qs->buckets, buffer_slice(&key));
    if (b == nullptr) {
        if (qs->buckets.count >= qs->sweep_at)
            sweep(qs, now_ms);
        b = mem_zalloc(sizeof(*b));
        b->logged_ms = -LOG_EVERY_MS;
        map_put(&qs->buckets, buffer_slice(&key), b);
    }
    buffer_deinit(&key);
    return b;
}

/* Needs the lock. */
static bool to_be_logged(struct bucket *b, int64_t throttle_ms, int64_t now_ms)
{
    if (throttle_ms <= 0 || now_ms - b->logged_ms < LOG_EVERY_MS)
        return false;
    b->logged_ms = now_ms;
    return true;
}

static void log_throttled(const struct quota_limit *limit, int64_t throttle_ms)
{
    LOG_INFO("a client is over its quota, throttling it",
             "who=" SLICE_FMT " quota=%s limit=%g throttle_ms=%lld", SLICE_ARG(limit->who),
             quota_key(limit->kind), limit->rate, (long long)throttle_ms);
}

static int32_t record(struct quotas *qs, const struct quota_limit *limit, double units, bool *hold)
{
    int64_t now_ms = clock_monotonic_ms();
    if (limit->rate <= 0)
        return 0;
    mutex_lock(&qs->lock);
    struct bucket *b = bucket_get(qs, limit->kind, limit->who, now_ms);
    int64_t before_ms = quota_rate_throttle_ms(&b->rate, limit->rate, now_ms);
    quota_rate_record(&b->rate, units, now_ms);
    int64_t throttle_ms = quota_rate_throttle_ms(&b->rate, limit->rate, now_ms);
    if (hold != nullptr) {
        *hold = throttle_ms > 0 && (before_ms > 0 || units <= (double)quota_limit_most(limit));
        quota_rate_record(&b->rate, *hold ? -units : 0, now_ms);
    }
    bool log = to_be_logged(b, throttle_ms, now_ms);
    mutex_unlock(&qs->lock);
    if (log)
        log_throttled(limit, throttle_ms);
    return (int32_t)MIN(throttle_ms, (int64_t)QUOTA_WINDOWS * QUOTA_WINDOW_MS);
}

int32_t quotas_record(struct quotas *qs, const struct quota_limit *limit, double units)
{
    return record(qs, limit, units, nullptr);
}

int32_t quotas_record_or_hold(struct quotas *qs, const struct quota_limit *limit, double units,
                              bool *hold)
{
    *hold = false;
    return record(qs, limit, units, hold);
}

enum error_code quotas_mutate(struct quotas *qs, const struct quota_limit *limit,
                              int32_t partitions, bool strict, int32_t *throttle_ms)
{
    int64_t now_ms = clock_monotonic_ms();
    *throttle_ms = 0;
    if (limit->rate <= 0)
        return ERR_NONE;
    mutex_lock(&qs->lock);
    struct bucket *b = bucket_get(qs, limit->kind, limit->who, now_ms);
    int64_t wait_ms = strict ? quota_tokens_wait_ms(&b->tokens, limit->rate, now_ms) : 0;
    if (wait_ms == 0)
        quota_tokens_take(&b->tokens, partitions, limit->rate, now_ms);
    if (!strict)
        wait_ms = quota_tokens_wait_ms(&b->tokens, limit->rate, now_ms);
    bool log = to_be_logged(b, wait_ms, now_ms);
    mutex_unlock(&qs->lock);
    if (log)
        log_throttled(limit, wait_ms);
    *throttle_ms = (int32_t)wait_ms;
    return strict && wait_ms > 0 ? ERR_THROTTLING_QUOTA_EXCEEDED : ERR_NONE;
}

int32_t quotas_connect(struct quotas *qs, const struct image *img, struct slice address)
{
    struct arena arena;
    bool hold;
    arena_init(&arena, 0);
    struct quota_limit limit = quota_limit_find_address(img, address, &arena);
    int32_t wait_ms = quotas_record_or_hold(qs, &limit, 1, &hold);
    arena_deinit(&arena);
    return wait_ms;
}
