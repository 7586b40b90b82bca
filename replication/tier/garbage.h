/* Counts the objects that have left a partition's head, until they are deleted in the store. It is
 * only for metrics, and begins at zero with each process. */
#pragma once

#include "replication/tier/job.h"

struct garbage_size {
    int64_t bytes, objects;
};

/* All zero at first. */
struct garbage {
    int64_t version, end_offset; /* of the head that was seen last, */
    struct garbage_size named;   /* and what it names */
    /* What has left it: since the floor was noted, before that, and longer ago than the delay. */
    struct garbage_size fresh, noted, due;
    bool sweep_failed; /* the caller sets it */
};

/* Call it after tier_next_task(), under the same lock. */
void garbage_see(struct garbage *g, const struct tier_work *work, const struct partition *p);
