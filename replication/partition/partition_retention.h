/*
 * Which replica may delete records by their age. Pure.
 *
 * Only the leader does, and only while its clock agrees with the majority's. Followers delete what
 * is below the leader's log start.
 *
 * A follower with older software still deletes by its own clock. If it led afterwards, all replicas
 * would take its log start. So the leader watches for a follower that deletes records too early.
 * That follower leaves the ISR, and copies the log anew.
 */
#pragma once

#include "replication/log/cleanup/age_clock.h"
#include "replication/partition/partition.h"

/* Returns the number of segments that were deleted. */
int partition_apply_retention(struct partition *p, struct age age);

/* Looks at followers that have deleted records which this leader still has. Call it before
 * partition_tick(). It may read the log. */
void partition_check_starts(struct partition *p, struct age age);
