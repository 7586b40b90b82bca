/* See pause.h. */
#include "replication/journal/pause.h"

#include "proto/base/check.h"

#define DENSE_ENTRIES 5000 /* a second; a few clients that wait for each answer make fewer */
#define DENSE_WIDTH   3    /* entries of a commit */
#define PLAIN_COMMITS 3    /* a pause that awaits nobody is as long as so many, */
#define PLAIN_US      2400 /* but ends so long after the last one began */
/* The next commit begins at the latest so long after one whose leaders are awaited. */
#define AWAITING_COMMITS 8
#define AWAITING_US      8000
#define AWAITED_MAX      4        /* of more leaders, one is nearly always late */
#define FOLLOWED_SHARE   4        /* their records are at least this part of the flushes */
#define DRAIN_SYNCS      4        /* a drain pauses for as long as so many of its syncs take, */
#define DRAIN_US         20000    /* and at most so long */
#define DRAIN_ALL_US     10000000 /* for all its pauses */

bool pause_pays(int64_t entries_a_second, int64_t syncs_a_second)
{
    return entries_a_second >= DENSE_ENTRIES && entries_a_second >= DENSE_WIDTH * syncs_a_second;
}

uint64_t pause_leader(int32_t node_id)
{
    return (uint64_t)1 << (uint32_t)node_id % 64;
}

void pause_note(struct pause_round *round, uint64_t leader)
{
    round->leaders |= leader;
    round->flushes++;
    round->followed += leader != 0;
}

bool pause_is_over(uint64_t awaited, uint64_t answered)
{
    return awaited != 0 && (awaited & ~answered) == 0;
}

struct pause pause_after(struct pauses *p, int64_t commit_us, const struct pause_round *round)
{
    p->usual_us += (MIN(commit_us, (int64_t)AWAITING_US) - p->usual_us) / 8;
    uint64_t steady = p->last & round->leaders;
    p->last = round->leaders;
    if (steady == 0 || __builtin_popcountll(steady) > AWAITED_MAX ||
        round->followed * FOLLOWED_SHARE < round->flushes)
        return (struct pause){
            .us = MAX(MIN(PLAIN_COMMITS * commit_us, PLAIN_US - commit_us), (int64_t)0)};
    int64_t round_us = MIN(AWAITING_COMMITS * p->usual_us, (int64_t)AWAITING_US);
    return (struct pause){.us = MAX(round_us - commit_us, (int64_t)0), .awaited = steady};
}

int64_t pause_of_drain_us(int64_t sync_us, size_t segments)
{
    return MIN(DRAIN_SYNCS * sync_us, MIN(DRAIN_US, DRAIN_ALL_US / (int64_t)segments));
}
