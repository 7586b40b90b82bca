/*
 * A partition whose older records are in an object store has two starts.
 *
 *   start               local start          the head's end      log end
 *     |---- only in the store ----|---- in both ----|-- only here --|
 *
 * The head (struct partition_tier) is the same on all replicas, and only the metadata changes it.
 * The local start is each replica's own. Without records in the store, both starts are one.
 *
 * Pure, like partition.h, and under the same lock.
 */
#pragma once

#include "replication/partition/partition.h"
#include "replication/partition/tier_head.h"

bool partition_tier_has_records(const struct partition *p);
/* The log start that clients and other replicas are told. */
int64_t partition_start_offset(const struct partition *p);
/* The same after a crash. A follower that leaves the tier tells what its disk has. */
int64_t partition_stored_start_offset(const struct partition *p);
/* Whether the metadata has the start. partition_delete_records() then only checks the offset, and
 * its caller has to commit it. */
bool partition_is_tiered(const struct partition *p);
/* Whether the tier is switched off, and the head still has records (../tier/leave.c). */
bool partition_tier_is_leaving(const struct partition *p);

struct tier_compaction partition_tier_compaction(const struct partition *p);
/* The largest timestamp of the store's last object or page; 0 if there is none. */
int64_t partition_tier_newest_ms(const struct partition *p);
/* The leader epoch of this offset in the store; -1 if it is not known. */
int32_t partition_tier_epoch_at(const struct partition *p, int64_t offset);
/* Like log_epoch_end(), for an epoch that is older than all on this disk. One that is older than
 * all in the store as well ends where the first of those begins. */
void partition_tier_epoch_end(const struct partition *p, int32_t asked, int32_t *epoch,
                              int64_t *end_offset);
/* Whether a copy whose records of epoch `asked` reach `offset` has another history than the store.
 * If so, *epoch and *end_offset tell where that epoch ends here, or the last one before it. `asked`
 * must be older than all epochs on this disk. */
bool partition_tier_diverges(const struct partition *p, int32_t asked, int64_t offset,
                             int32_t *epoch, int64_t *end_offset);
/* Whether the objects may still be given up (../tier/first_copy.c). No replica relies on them. */
bool partition_tier_is_first_copy(const struct partition *p);
/* Whether the head is restored, and may be too old for a compacted partition (../tier/saved.c).
 * Nothing is appended until the leader has looked in the store. */
bool partition_tier_is_unchecked(const struct partition *p);
/* Consumers get the records below this offset from the store, and the others from the log. */
int64_t partition_tier_served_start(const struct partition *p);
/* Gives up the local records that are deleted, or compacted in the store. */
void partition_tier_raise_start(struct partition *p);

/* For a follower that got ERR_OFFSET_MOVED_TO_TIERED_STORAGE. Returns where it begins, and appends
 * the producers' state there. So a new replica does not need the store. */
int64_t partition_tail(const struct partition *p, struct buffer *producers);
/* Whether partition_apply() may empty the log, because it does not fit the store. Reads nothing. */
bool partition_tier_may_start_over(const struct partition *p, const struct partition_state *state);
