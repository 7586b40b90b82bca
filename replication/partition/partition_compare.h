/*
 * Where epochs do not tell enough, a follower compares its log with each new leader's before it
 * fetches from its end. That is so in a compacted topic that allows unclean elections, and in a
 * mirror.
 *
 * 1. The follower asks beyond every log's end. The leader answers where the follower's last epoch
 *    ends, and counts no position. The follower truncates as usual, until its log is not longer.
 * 2. In a compacted topic, it fetches the first batch of each transaction that it has open, and
 *    cuts there if the leader lacks that batch. A leader that has copied a compacted log may lack a
 *    transaction's records, and a failover or an unclean election may come before it has the
 *    marker. It would never end that transaction. A member of the ISR waits until it has left that.
 *    One that min.insync.replicas needs, or that is eligible, keeps its records and the
 *    transaction.
 * 3. It fetches the batches that its mirror names, and lets that judge them (mirror_hooks.h).
 *
 * Steps 2 and 3 go together, in the order of the offsets. So the follower tells only positions that
 * it has compared. These are ordinary fetches, and the leader does nothing special for them.
 *
 * Pure, like partition.h, and under the same lock.
 */
#pragma once

#include "replication/partition/partition.h"

struct partition_compare {
    enum { COMPARE_DONE, COMPARE_EPOCHS, COMPARE_BATCHES } step;
    int64_t offset;         /* nothing below it is left to compare */
    int64_t batches_offset; /* where step 3 begins */
};

/* Call it when a follower's leader epoch has begun. */
void partition_compare_begin(struct partition *p);
void partition_compare_after_cut(struct partition *p);
/* Whether the leader's next answer may be compared with the log. That waits for the disk. */
bool partition_is_comparing(const struct partition *p);
/* Returns false if nothing is left to compare. Otherwise it sets the position of the next fetch. */
bool partition_compare_position(const struct partition *p, int64_t *fetch_offset,
                                int32_t *last_fetched_epoch);
/* Returns false if the caller has to handle the leader's answer: the comparison is over, or the
 * answer tells where to truncate. */
bool partition_compare_takes(struct partition *p, const struct fetched *answer, int64_t wall_ms,
                             enum error_code *err, struct partition_effects *fx);
/* Cuts the log at its first batch from `offset` on that the leader's `records` have replaced. */
enum error_code partition_compare_records(struct partition *p, int64_t offset, struct slice records,
                                          int64_t wall_ms, struct partition_effects *fx);
/* Whether a cut may take committed records from this replica, now or once it has left the ISR. If
 * min.insync.replicas cannot spare it, it would stay eligible, and might be elected without
 * them. */
bool partition_can_be_spared(const struct partition *p);
