/*
 * The rest of a queue's last read, for the fetches that follow it. Many members fetch a few records
 * each. Finding an older offset in the log would cost each of them more than all the rest.
 *
 * It keeps its file open, also after the segment was deleted. So it is dropped after a moment.
 * Lock: the queue's. The ranges that it gives out may be released on any thread.
 */
#pragma once

#include "proto/wire.h"
#include "replication/queues/share_take.h"

/* A zeroed one is valid and empty. */
struct kept_read {
    struct file_range range;
    struct share_batch first; /* the range begins with it */
    int64_t until_ms;         /* its owner drops it then; 0: it is empty */
};

/* Keeps `range` from `position` on, where the batch `first` is. The range stays the caller's, but
 * may get another owner. */
void kept_read_put(struct kept_read *k, struct file_range *range, int64_t position,
                   const struct share_batch *first, int64_t now_ms);
/* Returns true if the offset is in the first batch or just behind it, and the whole range is no
 * larger than bytes_max. The caller releases *out. */
bool kept_read_find(const struct kept_read *k, int64_t offset, int32_t bytes_max,
                    struct file_range *out);
void kept_read_drop(struct kept_read *k);
