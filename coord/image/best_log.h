/*
 * Chooses the leader of a partition from the reports of its replicas' logs. Pure. Used from
 * LEVEL_LOGS_COMPARED on, when no replica that is sure to be complete can lead (elect.h).
 *
 * The members of ISR and ELR had all committed records on disk. A disk can lose some of them
 * without a trace, so one member's word is not enough. The choice is right as long as one copy at a
 * time is damaged. The most complete log leads when
 *
 *   1. two members report no certain loss, and one of them no sign of damage either; or
 *   2. every replica on a running broker has reported, a member can lead, and
 *      a. two members report no certain loss, or
 *      b. all members have reported; if none is whole, most replicas must have reported, or
 *      c. a member's log is whole, and most replicas have reported.
 *
 * In case 2, a replica that is no member leads if it has all that the best member has, and more.
 * If it begins earlier, all members must have reported.
 * A hung disk sends no report, nor does an unreached member that has not crashed. They count as
 * down. The other disks of that broker do report.
 * An unclean election waits only for running brokers, and may choose a damaged log.
 */
#pragma once

#include "coord/image/image.h"

/* Whether the replica is in the ISR or the ELR. */
bool partition_has_member(const struct image_partition *p, int32_t node_id);
/* Whether it is a member, and nothing has happened to it that could have cost it records. */
bool partition_is_sure_of(const struct image_partition *p, int32_t node_id);
/* The replica's report; NULL: it has sent none. */
const struct log_report *partition_find_report(const struct image_partition *p, int32_t node_id);

/* Whether the broker runs, and its replica has to report before there can be an election. */
bool best_log_awaits(const struct image *img, const struct image_topic *topic, int32_t index,
                     int32_t node_id);
/* The report of the replica that shall lead; NULL: the partition has to wait. */
const struct log_report *best_log(const struct image *img, const struct image_topic *topic,
                                  int32_t index, bool unclean);
