/*
 * A point is a state of the source in which each transaction is whole or absent, with the groups'
 * offsets of that moment. It is stored in the metadata once all its records are here.
 *
 * A transaction's markers reach its partitions one after the other, so no moment's ends are such a
 * state. The active controller makes one:
 *
 *   1. It reads the source's starts and ends, then its transactions and offsets: the moment.
 *   2. It waits until the commits of that moment have their markers, and reads the ends again.
 *   3. It reads the batches between both ends. A partition is cut before the first commit that was
 *      decided after the moment. Earlier commits behind that cut are noted, and written again.
 *
 * The copy may lose records of a stored point, such as after an unclean election at the source, and
 * get others at their offsets. So each end has the source's leader epoch, which the others exceed.
 *
 * A point has the monotonic clock of each broker, so any that still runs knows its age. The wall
 * clocks decide only if all have restarted since, or if older software has stored the point.
 *
 * A topic that is stopped is left out. The point names it with that state, and without partitions.
 * Compaction stops at the stored point, because it must not count on records that may be cut.
 * The log start follows the source only as far as it was at the stored point. What the source has
 * deleted since may be the input of work that a failover undoes.
 */
#pragma once

#include "broker/features/mirror/task/progress.h"

/* How a failover does without a point. */
#define TORN_HINT "To take all that was copied, add --accept torn-transactions"

/* One round. `waiting` is a point whose records were not all here in the round before. */
void failover_point_advance(struct mirror_task *task, struct buffer *waiting);

/* The stored point. NULL after a problem. */
const struct mirror_facts_response *failover_point_read(struct mirror_task *task);
/* Tells the leaders on this node where their logs start in the stored point. Call it again and
 * again: one that is offline, or leads only later, keeps its start until it is told. */
void failover_point_pass_starts(struct mirror_task *task);
/* How old the point was when `progress` was gathered; 0 if it has no time. */
int64_t failover_point_age_ms(struct mirror_task *task, const struct mirror_facts_response *point,
                              const struct progress *progress);
/* Says how old the stored point is, if the mirror keeps one. */
void failover_point_tell(struct mirror_task *task, const struct progress *progress);
/* Returns false after a problem if a leader in `progress` lacks records of the point. Names those
 * of the topics that have a partition without a leader. */
bool failover_point_check(struct mirror_task *task, const struct mirror_facts_response *point,
                          const struct image_topic **topics, int32_t count,
                          const struct progress *progress);
/* Where these topics end in it, in their order. One that is left out has no ends. */
struct command_mirrored *failover_point_cuts(struct mirror_task *task,
                                             const struct mirror_facts_response *point,
                                             const struct image_topic **topics, int32_t count);
/* Gives the copied groups the offsets that they had for these topics. */
bool failover_point_restore_offsets(struct mirror_task *task,
                                    const struct mirror_facts_response *point,
                                    const struct image_topic **topics, int32_t count);

/* failover_point_take.c. Steps 1 to 3. NULL after a problem. */
struct mirror_facts_response *failover_point_take(struct mirror_task *task,
                                                  const struct image_topic **topics, int32_t count);
