/*
 * How many replicas must be in sync for a record to be committed: min.insync.replicas, or all
 * replicas if the partition has fewer. From LEVEL_RESTING_MINIMUM on, those that a move is adding
 * do not count. Otherwise the move would stop all writes until they have caught up.
 *
 * If neither the topic nor the cluster has the setting, a partition with three or more replicas
 * needs two, and a smaller one needs one. So it can lose a replica, and still take writes.
 *
 * A leader must never need fewer than the metadata assumes, or the ELR would lack records.
 */
#pragma once

#include "coord/image/image.h"

constexpr int MIN_ISR_UNSET = 0;

/* The min.insync.replicas of the topic or else of the cluster, or MIN_ISR_UNSET. */
int min_isr_setting(const struct image *img, const struct image_topic *topic);
/* `setting`, or the partition's default. Unlike min_isr_of(), it may exceed the replicas. */
int min_isr_wanted(const struct image *img, int setting, const struct image_partition *p);
/* `setting` may be MIN_ISR_UNSET. `replicas_count` includes the replicas that are being added. */
int min_isr_of(const struct image *img, int64_t setting, int replicas_count, int adding_count);
