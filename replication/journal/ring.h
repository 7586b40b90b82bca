/*
 * The journal's decisions: where a block goes, and when room is used again. Pure.
 *
 *   | header | run 3 ... head   free | run 1 | run 2 |   free, never written   | limit
 *
 * The blocks that count lie in a few runs, and only a drain frees them. The head then goes back to
 * the beginning, because disk blocks that the file has already cost less to write. Where it meets a
 * run, it goes on behind the last one.
 */
#pragma once

#include <stdint.h>

constexpr int RING_DRAINERS_MAX = 16;
constexpr int RING_AGE_MS = 30000; /* the kernel has written most pages of the segments by then */

constexpr int RING_RUNS_MAX = 16;

struct ring {
    int64_t unit;       /* the header's room; all positions and sizes are multiples of it */
    int64_t limit;      /* of the file's size */
    int64_t head, stop; /* the next blocks go between these */
    int64_t used_bytes;
    int64_t next_number, first_number; /* of the next block, and of the oldest that counts */
    int64_t since_ms;                  /* of the oldest commit that no drain covers */
    int runs_count;
    struct ring_run {
        int64_t begin, end;
    } runs[RING_RUNS_MAX]; /* the oldest first */
};

void ring_init(struct ring *r, int64_t unit, int64_t limit);
/* Returns the position for a block of `size` bytes, or -1 if there is no room. */
int64_t ring_place(const struct ring *r, int64_t size);
/* A block ends with the entry that reaches this size. Its write waits for all that the disk has
 * queued, so a commit should have few. */
int64_t ring_block_bytes(const struct ring *r);
/* Notes that this block was written. */
void ring_wrote(struct ring *r, int64_t size);
/* Frees the blocks that were there when the ring was `then`. None was freed since. */
void ring_release(struct ring *r, const struct ring *then);
int64_t ring_used_bytes(const struct ring *r);
/* Returns when the next drain is due; INT64_MAX: there is nothing to drain. */
int64_t ring_drain_due_ms(const struct ring *r);
/* How many threads a drain should have. Its syncs delay those of the journal, so there is only one
 * unless room gets short. */
int ring_drainers(const struct ring *r);

constexpr int RING_PACE_MS = 500;

/* For how many small writes to segments so many entries and bytes of the journal stand. */
int64_t ring_writes(int64_t entries, int64_t bytes);
/* Whether appends wait in memory (held.h) after a time with so many of those writes. It pays from
 * `wanted` on. A write that comes later cannot be refused any more, so the disk must have much
 * room. */
bool ring_holds(bool held, int64_t writes_a_second, int64_t wanted, int64_t free_bytes,
                int64_t journal_bytes);

/* Counts the flushes of a folder that has no journal yet. */
struct ring_demand {
    int64_t noted_ms;
    double flushes; /* older ones count less and less */
};

/* Notes flushes that would pay. Returns true if `wanted` of them came within a few seconds. */
bool ring_is_demanded(struct ring_demand *d, int64_t flushes, int32_t wanted, int64_t now_ms);
