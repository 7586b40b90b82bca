/*
 * Decides when the leader begins its next log entry.
 *
 * Several entries are on their way at once, so that no command waits for the round of another. But
 * an entry costs every node a write and several messages, however few batches are in it. So the
 * next one begins when the leader's disk has the last one: until then it would wait for the disks
 * anyway.
 *
 * The COMPLETE_TXN of a producer's transaction and the first command of its next one come from two
 * nodes at about the same time. Whichever is first waits a moment for the other. So the second is
 * not refused, and they share a write.
 *
 * Pure.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

constexpr int GATHER_MS = 2;
constexpr int GATHER_BYTES_MAX = 256 * 1024;
/* Far fewer than the 32 that libraft sends at once, so that a follower can catch up. */
constexpr int GATHER_ENTRIES_MAX = 8;
constexpr int GATHER_UNTIL_PROGRESS = -1;

struct gather {
    int entries;       /* on their way */
    size_t bytes;      /* of those */
    bool writing;      /* the leader's disk does not have them all */
    bool completes;    /* there is a COMPLETE_TXN in them, or in the waiting batches */
    bool urgent;       /* somebody waits for the result of a waiting batch */
    bool early;        /* a waiting batch adds to a transaction that is still ending */
    int64_t waited_ms; /* by the oldest waiting batch */
};

/* How long to wait for more batches. 0: begin the entry now. GATHER_UNTIL_PROGRESS: until an entry
 * is written or applied. */
int64_t gather_pause_ms(const struct gather *g);
