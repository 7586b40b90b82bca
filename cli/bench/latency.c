/* A bucket is named by the highest bits of a time, and by how many bits follow them. */
#include "cli/bench/latency.h"

#include "proto/base/check.h"

void latencies_add(struct latencies *l, int64_t us)
{
    us = MAX(us, 0);
    int shift = MAX(63 - __builtin_clzll((uint64_t)us | 1) - LATENCY_BITS, 0);
    l->counts[((int64_t)shift << LATENCY_BITS) + (us >> shift)]++;
    l->max_us = MAX(l->max_us, us);
}

/* The longest time that a bucket holds. */
static int64_t bucket_top_us(int bucket)
{
    int shift = MAX((bucket >> LATENCY_BITS) - 1, 0);
    return (int64_t)(((uint64_t)(bucket - (shift << LATENCY_BITS) + 1) << shift) - 1);
}

int64_t latencies_at(const struct latencies *l, int64_t total, int permille)
{
    int64_t left = MAX((total * permille + 999) / 1000, 1);
    for (int i = 0; i < (int)ARRAY_COUNT(l->counts); i++) {
        left -= l->counts[i];
        if (left <= 0)
            return MIN(bucket_top_us(i), l->max_us);
    }
    return -1;
}
