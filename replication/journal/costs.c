/* See costs.h. */
#include "replication/journal/costs.h"

#include "proto/base/check.h"

#define BYTES_A_US  100 /* even a spinning disk writes so fast in one piece */
#define SAMPLES     16  /* about so many of the last syncs count */
#define ORDINARY_US 5000
#define WEIGHT_MAX  8

void costs_sync_began(struct costs *c, int64_t now_us)
{
    if (c->running++ == 0)
        c->since_us = now_us;
}

void costs_sync_ended(struct costs *c, int64_t now_us, int64_t bytes, int64_t quickest_us)
{
    int64_t busy_us = MAX(now_us - c->since_us, (int64_t)0);
    c->running--;
    c->since_us += busy_us;
    if (bytes <= 0)
        return;
    int64_t sample_us = MIN(busy_us, quickest_us) - bytes / BYTES_A_US;
    c->samples = MIN(c->samples + 1, (int64_t)SAMPLES);
    c->sync_us = MAX(c->sync_us + (sample_us - c->sync_us) / c->samples, (int64_t)0);
}

void costs_limit(struct costs *c, int64_t quickest_us)
{
    c->sync_us = MIN(c->sync_us, quickest_us);
}

int64_t costs_sync_bytes(int64_t sync_us)
{
    return MAX(sync_us * BYTES_A_US, (int64_t)COSTS_BYTES_MIN);
}

bool costs_favour_journal(int64_t sync_us, int64_t bytes)
{
    return bytes > 0 && bytes <= MIN(costs_sync_bytes(sync_us), (int64_t)COSTS_BYTES_MAX);
}

int costs_weight(int64_t sync_us)
{
    return (int)MIN(MAX(sync_us / ORDINARY_US, (int64_t)1), (int64_t)WEIGHT_MAX);
}
