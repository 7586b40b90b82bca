/*
 * Which flushes are cheaper in the journal, and which pauses pay. Pure.
 *
 * The journal saves a sync, and writes the bytes twice. That is cheaper for the processor, and for
 * any disk that has bytes to spare. Whether it has cannot be known before it is at its limit, and
 * even then the syncs might be worse. So a folder whose disk stays slow tries it: it becomes
 * thrifty, and leaves all but the smallest flushes to their own syncs. That ends
 *
 * - when it carries fewer records than the journal did. If it never carried as many, the next try
 *   has to wait.
 * - after a few seconds, since the disk may only have stalled. If the commits are soon slow again,
 *   the next spell lasts longer.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* The largest flush that a thrifty folder journals. A sync of its own writes more. */
constexpr int COSTS_BYTES_MIN = 4 << 10;
constexpr int COSTS_BYTES_MAX = 1 << 20;

struct costs_moment {
    int64_t us;
    int64_t waited_us;                    /* by the journal's thread for the disk, so far */
    int64_t segment_bytes, journal_bytes; /* that flushes have given the disk so far */
};

/* Of one log folder. It begins zeroed. Only one thread may use the fields that are not atomic. */
struct costs {
    _Atomic int64_t quickest_us; /* of the folder's recent syncs; the owner sets it */
    _Atomic bool thrifty;
    struct costs_moment from;   /* the first of the slow commits; if thrifty, the last look */
    int slow_commits;           /* in a row */
    int64_t bytes_a_ms;         /* of records, during the slow ones */
    int64_t spell_us, spell_ms; /* when it last became thrifty, and for how long at most */
    int64_t pause_ms;           /* from then until the next try, if that one was in vain */
};

void costs_committed(struct costs *c, struct costs_moment began, struct costs_moment now);
/* For a thrifty folder, which may cease to be so. Returns the time until the next look. */
int64_t costs_look(struct costs *c, struct costs_moment now);
/* How many bytes are worth an operation of the disk for themselves. */
int64_t costs_sync_bytes(const struct costs *c);
/* Whether a flush of `bytes` goes to the journal. */
bool costs_favour_journal(const struct costs *c, int64_t bytes);

/* For how many flushes one counts when the folder decides whether to begin a journal. A slow disk
 * could never do as many as are asked for, and an overloaded one does fewer still. So this goes by
 * how long a sync takes, with its time in the disk's queue. */
int64_t costs_weight(int64_t took_us);
/* How long a drain that is in no hurry leaves the disk to the commits after each of its syncs. */
int64_t costs_drain_pause_us(int64_t sync_us, size_t segments);
