/*
 * What a sync of one segment costs a disk, and so which flushes are cheaper in the journal. Pure.
 *
 * The journal saves a sync, and writes the bytes twice. A disk may work on many syncs at once, so
 * the cost of one is not its duration. It is the time by which each keeps the disk busy longer,
 * less the time for its bytes.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define COSTS_BYTES_MIN (40 << 10) /* the CPU pays for a sync, too, however fast the disk is */
#define COSTS_BYTES_MAX (1 << 20)

/* Of one log folder. It begins zeroed. */
struct costs {
    int running;      /* syncs */
    int64_t since_us; /* when the last one ended, or the first of those that run began */
    int64_t samples;
    int64_t sync_us;
};

void costs_sync_began(struct costs *c, int64_t now_us);
/* `bytes` is 0 if it synced more than one file, or failed. It then tells nothing. quickest_us is
 * the duration of the folder's quickest recent sync. */
void costs_sync_ended(struct costs *c, int64_t now_us, int64_t bytes, int64_t quickest_us);

/* While the journal takes all flushes, no segment is synced. So this is how the cost of a stall is
 * forgotten: no sync costs more than the quickest one takes. */
void costs_limit(struct costs *c, int64_t quickest_us);

/* How many bytes the disk writes in the time that a sync costs. */
int64_t costs_sync_bytes(int64_t sync_us);
/* Whether it is cheaper to write a flush of `bytes` twice than to sync its segment. */
bool costs_favour_journal(int64_t sync_us, int64_t bytes);
/* For how many flushes one counts when the folder decides whether to begin a journal. A slow disk
 * could never do as many as are asked for. */
int costs_weight(int64_t sync_us);
