/* See pause.h. */
#include "replication/journal/pause.h"

#include "proto/base/check.h"

#define DENSE_ENTRIES 5000     /* a second; a few clients that wait for each answer make fewer */
#define DENSE_WIDTH   3        /* entries of a commit */
#define PAUSE_COMMITS 3        /* a pause is as long as so many, */
#define PAUSE_US      2400     /* but ends so long after the last one began */
#define DRAIN_SYNCS   4        /* a drain pauses for as long as so many of its syncs take, */
#define DRAIN_US      20000    /* and at most so long */
#define DRAIN_ALL_US  10000000 /* for all its pauses */

bool pause_pays(int64_t entries_a_second, int64_t syncs_a_second)
{
    return entries_a_second >= DENSE_ENTRIES && entries_a_second >= DENSE_WIDTH * syncs_a_second;
}

int64_t pause_after_us(int64_t commit_us)
{
    return MAX(MIN(PAUSE_COMMITS * commit_us, PAUSE_US - commit_us), (int64_t)0);
}

int64_t pause_of_drain_us(int64_t sync_us, size_t segments)
{
    return MIN(DRAIN_SYNCS * sync_us, MIN(DRAIN_US, DRAIN_ALL_US / (int64_t)segments));
}
