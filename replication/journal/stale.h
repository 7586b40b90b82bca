/*
 * Which units of the journal's file still have the bytes of void blocks, and when they are erased.
 * Pure.
 *
 * Records that are deleted must not live on here. But erasing every block would double the writes,
 * and new blocks soon overwrite most. So a unit waits for two rounds, unless somebody hurries.
 */
#pragma once

#include "replication/journal/ring.h"

constexpr int STALE_ROUND_MS = RING_AGE_MS;

struct stale {
    int64_t unit;
    uint8_t *ages;    /* of each unit. 0: it is not stale */
    int64_t count;    /* of ages */
    int64_t round_ms; /* when the next round is due; INT64_MAX: nothing is stale */
    int64_t next;     /* no unit before this one is ripe */
};

void stale_init(struct stale *s, int64_t unit);
void stale_deinit(struct stale *s);
/* These bytes are void now; or they were overwritten. */
void stale_add(struct stale *s, struct ring_run run);
void stale_remove(struct stale *s, struct ring_run run);
/* Makes all that is stale ripe. */
void stale_hurry(struct stale *s);
/* Returns the next bytes to erase, at most `size` of them. If there are none, the run is empty, and
 * none will be ripe before s->round_ms. */
struct ring_run stale_ripe(struct stale *s, int64_t size, int64_t now_ms);
