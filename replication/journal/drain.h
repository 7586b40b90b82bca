/*
 * Syncs a set of segments and the files that they owe (owed.h), so that the journal need not keep
 * their entries. A disk combines syncs that come at the same time, so threads can be added. With
 * several threads, the bytes of the next segments are also written ahead of their syncs. That is
 * faster, but delays all other syncs. A single thread even pauses between its syncs.
 *
 * One thread at a time calls these functions.
 */
#pragma once

#include "proto/base/thread.h"
#include "proto/base/vec.h"

struct drained {
    struct segment *seg; /* with a reference */
    int err;             /* of its sync */
};

/* A zeroed one is empty. */
struct drain {
    VEC(struct drained) segments; /* none is added once a thread works on them */
    VEC(pthread_t) threads;
    struct rest *waiting;           /* is cut when the last segment is synced; may be NULL */
    _Atomic int64_t *segment_bytes; /* grows by what the syncs have written; may be NULL */
    atomic_size_t next, done;
    atomic_int width, numbers; /* a thread works while its number is below the width */
    atomic_bool awaited; /* somebody needs its end, so it does not pause; any thread sets it */
};

/* Lets so many threads work on it. Any others stand by. Returns false if none could be started. */
bool drain_help(struct drain *d, int threads);
bool drain_is_done(const struct drain *d);
/* Syncs what is left, with the help of `threads`. 0 or -errno, which passes (fs.h) only if
 * another drain of the same segments may succeed. */
[[nodiscard]] int drain_await(struct drain *d, int threads);
/* Empties a drain that has no threads, without a sync. */
void drain_drop(struct drain *d);
