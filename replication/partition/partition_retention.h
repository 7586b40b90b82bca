/*
 * Which replica may delete records by their age. Pure.
 *
 * Only the leader does, and only while its clock agrees with the majority's. Followers delete what
 * is below the leader's log start.
 */
#pragma once

#include "replication/log/cleanup/age_clock.h"
#include "replication/partition/partition.h"

/* Returns the number of segments that were deleted. */
int partition_apply_retention(struct partition *p, struct age age);
