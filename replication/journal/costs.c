/* See costs.h. */
#include "replication/journal/costs.h"

#include "proto/base/check.h"

constexpr int BYTES_A_US = 100; /* even a spinning disk writes so fast in one piece */
constexpr int SAMPLES = 16;     /* about so many of the last syncs count */
constexpr int ORDINARY_US = 5000;
constexpr int DENSE_ENTRIES =
    5000;                        /* a second; a few clients that wait for each answer make fewer */
constexpr int DENSE_WIDTH = 3;   /* entries of a commit */
constexpr int PAUSE_COMMITS = 3; /* a pause is as long as so many, */
constexpr int PAUSE_US = 2400;   /* but ends so long after the last one began */
constexpr int DRAIN_SYNCS = 4;   /* a drain pauses for as long as so many of its syncs take, */
constexpr int DRAIN_US = 20000;  /* and at most so long */
constexpr int DRAIN_ALL_US = 10000000; /* for all its pauses */

void costs_sync_began(struct costs *c, int64_t now_us)
{
    if (c->running++ == 0)
        c->since_us = now_us;
}

void costs_sync_ended(struct costs *c, int64_t began_us, int64_t now_us, int64_t bytes,
                      int64_t quickest_us)
{
    int64_t busy_us = MAX(now_us - c->since_us, (int64_t)0);
    c->running--;
    c->since_us += busy_us;
    if (bytes <= 0 || now_us - began_us < quickest_us)
        return;
    int64_t sample_us = MIN(busy_us, quickest_us) - bytes / BYTES_A_US;
    c->samples = MIN(c->samples + 1, (int64_t)SAMPLES);
    c->sync_us = MAX(c->sync_us + (sample_us - c->sync_us) / c->samples, (int64_t)0);
}

void costs_limit(struct costs *c, int64_t quickest_us)
{
    c->sync_us = MIN((int64_t)c->sync_us, quickest_us);
}

int64_t costs_sync_bytes(int64_t sync_us)
{
    return MAX(sync_us * BYTES_A_US, (int64_t)COSTS_BYTES_MIN);
}

bool costs_favour_journal(int64_t sync_us, int64_t bytes)
{
    return bytes > 0 && bytes <= MIN(costs_sync_bytes(sync_us), (int64_t)COSTS_BYTES_MAX);
}

int64_t costs_weight(int64_t took_us)
{
    return MAX(took_us / ORDINARY_US, (int64_t)1);
}

bool costs_favour_pauses(int64_t entries_a_second, int64_t syncs_a_second)
{
    return entries_a_second >= DENSE_ENTRIES && entries_a_second >= DENSE_WIDTH * syncs_a_second;
}

int64_t costs_pause_us(int64_t commit_us)
{
    return MAX(MIN(PAUSE_COMMITS * commit_us, PAUSE_US - commit_us), (int64_t)0);
}

int64_t costs_drain_pause_us(int64_t sync_us, size_t segments)
{
    return MIN(DRAIN_SYNCS * sync_us, MIN(DRAIN_US, DRAIN_ALL_US / (int64_t)segments));
}
