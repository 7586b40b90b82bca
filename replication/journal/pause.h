/*
 * How long the journal waits between two commits, and a drain between two syncs. Pure.
 *
 * Each sync costs the disk and the CPU about the same, and so do the messages that follow it. So
 * dense flushes are gathered.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Whether the flushes came so densely that the journal should pause between its commits. */
bool pause_pays(int64_t entries_a_second, int64_t syncs_a_second);
/* Returns the pause after a commit that took `commit_us`. */
int64_t pause_after_us(int64_t commit_us);

/* How long a drain that is in no hurry leaves the disk to the commits after the sync of one of
 * its segments. */
int64_t pause_of_drain_us(int64_t sync_us, size_t segments);
