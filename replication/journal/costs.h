/*
 * What a sync costs a disk: which flushes are cheaper in the journal, and which pauses pay. Pure.
 *
 * The journal saves a sync, and writes the bytes twice. A disk may work on many syncs at once, so
 * the cost of one is not its duration. It is the time by which each keeps the disk busy longer,
 * less the time for its bytes.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

constexpr int COSTS_BYTES_MIN = 40
                                << 10; /* the CPU pays for a sync, too, however fast the disk is */
constexpr int COSTS_BYTES_MAX = 1 << 20;

/* Of one log folder. It begins zeroed. */
struct costs {
    int running;      /* syncs */
    int64_t since_us; /* when the last one ended, or the first of those that run began */
    int64_t samples;
    _Atomic int64_t sync_us; /* it may be read without the lock of the rest */
};

void costs_sync_began(struct costs *c, int64_t now_us);
/* `bytes` is 0 if it synced more than one file, or failed. It then tells nothing. quickest_us is
 * the duration of the folder's quickest recent sync. A flush that was quicker has made none,
 * because its file was on disk already. */
void costs_sync_ended(struct costs *c, int64_t began_us, int64_t now_us, int64_t bytes,
                      int64_t quickest_us);

/* While the journal takes all flushes, no segment is synced. So this is how the cost of a stall is
 * forgotten: no sync costs more than the quickest one takes. */
void costs_limit(struct costs *c, int64_t quickest_us);

/* How many bytes the disk writes in the time that a sync costs. */
int64_t costs_sync_bytes(int64_t sync_us);
/* Whether it is cheaper to write a flush of `bytes` twice than to sync its segment. */
bool costs_favour_journal(int64_t sync_us, int64_t bytes);
/* For how many flushes one counts when the folder decides whether to begin a journal. A slow disk
 * could never do as many as are asked for, and an overloaded one does fewer still. So this goes by
 * how long a sync takes, with its time in the disk's queue. */
int64_t costs_weight(int64_t took_us);

/* Whether flushes come so densely that the journal should gather them. Each commit costs the disk
 * and the CPU about the same, and so do the messages that follow it. */
bool costs_favour_pauses(int64_t entries_a_second, int64_t syncs_a_second);
/* Returns the pause after a commit that took `commit_us`. */
int64_t costs_pause_us(int64_t commit_us);
/* How long a drain that is in no hurry leaves the disk to the commits after each of its syncs. */
int64_t costs_drain_pause_us(int64_t sync_us, size_t segments);
