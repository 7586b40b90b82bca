/*
 * How many replicas must be in sync for a record to be committed: min.insync.replicas, or all
 * replicas if the partition has fewer. From LEVEL_RESTING_MINIMUM on, those that a move is adding
 * do not count. Otherwise the move would stop all writes until they have caught up.
 *
 * A leader must never need fewer than the metadata assumes, or the ELR would lack records.
 */
#pragma once

#include "coord/image/image.h"

/* `setting` is min.insync.replicas. `replicas_count` includes the replicas that are being added. */
int min_isr_of(const struct image *img, int64_t setting, int replicas_count, int adding_count);
