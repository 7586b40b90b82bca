/* The leader epochs that only the store's head has. Pure, like partition.h, and under its lock. */
#pragma once

#include "replication/partition/partition.h"

/* Whether a copy whose records of epoch `asked` reach `offset` has another history than the store.
 * If so, *epoch and *end_offset tell where that epoch ends here, or the last one before it. `asked`
 * must be older than all epochs on this disk. */
bool tier_epochs_diverge(const struct partition *p, int32_t asked, int64_t offset, int32_t *epoch,
                         int64_t *end_offset);
