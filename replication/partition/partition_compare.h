/*
 * A follower of a mirror compares its log with each new leader's before it fetches from its end.
 *
 * Elsewhere a leader epoch and an offset name one batch, so a fetch shows whether two logs differ.
 * A mirror breaks that: it fills what the source has deleted with batches of its own making, under
 * the source's epoch (partition_mirror.h, rule 3). A follower may have the source's records at
 * those offsets, from an earlier leader. The metadata names only the last such range. Nor can
 * the source confirm what precedes a range. After unclean elections there, the leader may have one
 * history before the range and another after it, while a follower has only the second.
 *
 * 1. The follower asks beyond every log's end. The leader answers where the follower's last epoch
 *    ends, and counts no position. The follower truncates as usual, until its log is not longer.
 * 2. It fetches what it has, from the last batch below its high watermark on, and compares the
 *    headers. At the first difference it cuts, and compares the batch before. That start is early
 *    enough, because a range that replaces committed records reaches beyond all of them. An
 *    unclean leader may have missed that, so the range that the metadata names is compared, too.
 * 3. In a compacted topic, it also fetches the first batch of each transaction that it has open,
 *    and cuts there if the leader lacks that batch. A leader that has copied a compacted log may
 *    lack a transaction's records, and a failover or an unclean election may come before it has the
 *    marker. It would never end that transaction. So this step is also taken in a topic without a
 *    mirror that allows unclean elections. A member of the ISR waits until it has left that. One
 *    that min.insync.replicas needs, or that is eligible, keeps its records and the transaction.
 * 4. In a compacted topic, it also cuts at the first batch above its high watermark of which the
 *    leader has more records. Two leaders may have copied that batch before and after the source
 *    compacted it, and a failover may come before the values that replaced those records. The ISR
 *    and eligible replicas are treated as in step 3.
 * 5. What the leader has only in the store cannot be compared. A member of the ISR or an eligible
 *    replica has those very records, because their commit has waited for it. Any other follower
 *    knows that only below its high watermark. If it has more, and a range was lost since, it sets
 *    its log aside and copies the tail anew.
 *
 * Steps 2 to 5 go together, in the order of the offsets.
 *
 * So it tells only positions that it has compared, and gives up only what the leader was seen to
 * have replaced, uploaded or to have more of. These are ordinary fetches, which any release
 * answers.
 *
 * Pure, like partition.h, and under the same lock.
 */
#pragma once

#include "replication/partition/partition.h"

struct partition_compare {
    enum { COMPARE_DONE, COMPARE_EPOCHS, COMPARE_BATCHES } step;
    int64_t offset;         /* nothing below it is left to compare */
    int64_t batches_offset; /* where step 2 begins */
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
