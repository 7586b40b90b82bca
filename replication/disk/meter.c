/* See meter.h. */
#include "replication/disk/meter.h"
#include "proto/base/vec.h"

constexpr int SPAN_US = 1000000 / METER_SPANS;
constexpr int FULL_US =
    2000000; /* a disk counts as full for so long after a call has found it so */

const int64_t FOLDER_SYNC_BOUNDS_US[FOLDER_SYNC_BUCKETS] = {
    1000,   2500,   5000,    10000,   25000,    50000,    100000,
    250000, 500000, 1000000, 2500000, 10000000, INT64_MAX};

void meter_init(struct meter *m, int64_t now_us)
{
    *m = (struct meter){.last_us = -1, .ended_us = now_us};
    FOR_EACH (span, m->spans, METER_SPANS)
        span->number = -METER_SPANS;
    mutex_init(&m->lock);
}

void meter_deinit(struct meter *m)
{
    mutex_deinit(&m->lock);
}

struct meter_call *meter_begin(struct meter *m, int64_t now_us)
{
    static thread_local unsigned at;
    for (int tries = 0; tries < METER_CALLS; tries++, at = (at + 1) % METER_CALLS) {
        int64_t none = 0;
        if (atomic_compare_exchange_strong(&m->calls[at].began_us, &none, now_us))
            return &m->calls[at];
    }
    return nullptr;
}

void meter_end(struct meter_call *call)
{
    if (call != nullptr)
        atomic_store_explicit(&call->began_us, 0, memory_order_release);
}

void meter_synced(struct meter *m, int64_t began_us, int64_t now_us)
{
    int64_t us = now_us - began_us, number = now_us / SPAN_US;
    struct meter_span *span = &m->spans[number % METER_SPANS];
    int bucket = 0;
    while (us > FOLDER_SYNC_BOUNDS_US[bucket])
        bucket++;
    mutex_lock(&m->lock);
    if (span->number != number)
        *span = (struct meter_span){.number = number, .quickest_us = us};
    span->quickest_us = MIN(span->quickest_us, us);
    span->sum_us += us;
    span->count++;
    m->last_us = us;
    m->ended_us = MAX(m->ended_us, now_us);
    m->syncs.counts[bucket]++;
    m->syncs.sum_us += us;
    mutex_unlock(&m->lock);
}

int64_t meter_recent_us(struct meter *m, int64_t now_us)
{
    int64_t sum_us = 0, count = 0;
    mutex_lock(&m->lock);
    FOR_EACH (span, m->spans, METER_SPANS) {
        if (now_us / SPAN_US - span->number < METER_SPANS) {
            sum_us += span->sum_us;
            count += span->count;
        }
    }
    int64_t us = count > 0 ? MAX(m->last_us, sum_us / count) : m->last_us;
    mutex_unlock(&m->lock);
    return us;
}

int64_t meter_quickest_us(struct meter *m, int64_t now_us)
{
    mutex_lock(&m->lock);
    int64_t us = m->last_us;
    FOR_EACH (span, m->spans, METER_SPANS)
        if (now_us / SPAN_US - span->number < METER_SPANS)
            us = MIN(us, span->quickest_us);
    mutex_unlock(&m->lock);
    return us;
}

struct folder_health meter_read(struct meter *m, int64_t now_us)
{
    int64_t full_us = atomic_load(&m->full_us);
    struct folder_health health = {.full = full_us != 0 && now_us - full_us < FULL_US};
    FOR_EACH (call, m->calls, METER_CALLS) {
        int64_t began_us = atomic_load(&call->began_us);
        if (began_us != 0)
            health.stalled_ms = MAX(health.stalled_ms, (now_us - began_us) / 1000);
    }
    health.sync_us = meter_quickest_us(m, now_us);
    mutex_lock(&m->lock);
    health.sync_age_ms = MAX(now_us - m->ended_us, (int64_t)0) / 1000;
    mutex_unlock(&m->lock);
    return health;
}

struct folder_syncs meter_syncs(struct meter *m)
{
    mutex_lock(&m->lock);
    struct folder_syncs syncs = m->syncs;
    mutex_unlock(&m->lock);
    return syncs;
}
