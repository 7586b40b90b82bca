/*
 * Keeps replicas of a compacted log equal, although each purges its tombstones and transaction
 * markers by itself (log_purges.h). It is pure, like partition.h.
 *
 * 1. With its records the leader tells below which offset it has purged. A follower whose log ends
 *    below that offset may have a record whose tombstone or marker it will never get. So it begins
 *    with an empty log. It goes on with that copy only while the same leader has purged nothing
 *    more: then each record that it got still has its tombstone or marker on the leader. Or it has
 *    reached that leader's high watermark, and so has got all that was purged.
 * 2. No replica purges while another one is outside the ISR. This only saves copies: a new replica
 *    can finish, and one that restarts keeps its log. A replica whose broker or disk is down is
 *    waited for only so long, because it may never return.
 * 3. The leader of a mirror tells the offset also when a fetch is out of range, because it may have
 *    emptied its log. A follower notes it before it empties its own, since it may lead next. For
 *    the same reason a new follower first asks out of range.
 * 4. It tells it with the end of an epoch, too, for which a follower asks first
 *    (partition_compare.h). Otherwise a stale follower would join the ISR with its first position,
 *    because the watermark of a new copy is low.
 *
 * Only committed records are purged. So rule 1 never empties a member of the ISR, and an eligible
 * replica only if a mirror's leader has begun anew.
 *
 * Lock: the partition's.
 */
#pragma once

#include "replication/partition/partition.h"

/* Rule 2. Call it regularly. wait_ms is log.cleaner.replica.wait.ms. */
bool partition_may_purge(struct partition *p, int64_t now_ms, int64_t wait_ms);

/* Rules 3 and 4: what a leader tells without records. */
struct log_purges purges_of_refusal(const struct partition *p);
/* Whether purges_follow() has something to do for rule 1. It then waits for the disk. */
bool purges_begin_copy(const struct partition *p, const struct fetched *answer,
                       struct log_purges purges);
/* Rules 1 and 3. Call it before partition_fetched(), with the leader's purges when it answered. If
 * fx->cut is set afterwards, drop the answer. */
enum error_code purges_follow(struct partition *p, const struct fetched *answer,
                              struct log_purges purges, struct partition_effects *fx);
/* Rule 1 for a follower that `answer` has just truncated. If that waited for the next records, the
 * follower might be in the ISR by then. */
enum error_code purges_after_cut(struct partition *p, const struct fetched *answer,
                                 struct partition_effects *fx);
/* Stores another offset, and waits for the disk. */
enum error_code purges_store(struct partition *p, int64_t end_offset);
/* For partition.c. After an unclean election, the log may be a copy that was not finished. */
enum error_code purges_lead(struct partition *p);
