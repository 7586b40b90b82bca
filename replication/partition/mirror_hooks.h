/*
 * All that a partition asks of its mirror. ../mirror/ defines these functions, and keeps its state
 * to itself. For a partition that never had a mirror they change nothing, and return false or
 * ERR_NONE unless the comment says otherwise. So a reader of this folder can skip their calls.
 *
 * Pure, like partition.h, and under the same lock.
 */
#pragma once

#include "replication/partition/cut.h"
#include "replication/partition/partition.h"

struct follower;
struct partition_mirror;

/* Returns the state for a new partition. Release it with free(). */
struct partition_mirror *mirror_state_new(void);

/* --- What the partition is --- */

/* Whether its leader copies the batches of another cluster, with their leader epochs and gaps. */
bool partition_is_mirrored(const struct partition *p);
/* Whether it is mirrored or promoted. */
bool mirror_is_or_was(const struct partition *p);
/* Whether it is promoted, and its log ends with records that were written since. */
bool mirror_has_own_records(const struct partition *p);

/* --- A leader epoch begins --- */

/* Whether the next three may wait for the disk when `state` is applied. */
bool mirror_may_wait(const struct partition *p, const struct partition_state *state);
/* Makes the cuts that the metadata orders. */
enum error_code mirror_before_following(struct partition *p, struct partition_effects *fx);
/* Call them before and after a leader has begun its epoch. They set p->unready until both have
 * succeeded, and may be repeated after an error. */
enum error_code mirror_before_leading(struct partition *p, const struct partition_state *before,
                                      struct partition_effects *fx);
enum error_code mirror_after_leading(struct partition *p, struct partition_effects *fx);

/* --- A leader and its clients --- */

enum error_code mirror_check_append(const struct partition *p, const struct batch_header *h);
/* Whether a batch is appended although log_check_producer() has returned `check`. */
bool mirror_is_other_producer(struct partition *p, const struct batch_header *h,
                              enum log_producer_check check, int64_t duplicate_offset);
/* Whether the latest offset must not be told yet. */
bool mirror_is_sealing(const struct partition *p);

/* --- A leader and its followers --- */

/* Whether a fetch is out of range although its epoch does not show that. */
bool mirror_has_copied_more(const struct partition *p, const struct follower_fetch *fetch);
/* Whether a fetch from `offset` proves nothing, because the follower was told to truncate there.
 * Call it for each fetch. `told`: the answer to this one tells it so. */
bool mirror_awaits_cut(const struct partition *p, struct follower *f, int64_t offset, bool told,
                       int64_t now_ms);

/* --- A follower that compares (partition_compare.h) --- */

/* Whether the leader may have other batches under the same epochs and offsets. */
bool mirror_compares_batches(const struct partition *p);
/* The first offset from `offset` on whose batch is compared; INT64_MAX: there is none. */
int64_t mirror_next_batch(const struct partition *p, int64_t offset);
/* Whether the log has to be cut for the leader's batch `theirs`. If so, *cut gets the reason and
 * the offset. `ours` is the batch at the same place, or nullptr. The log was compared up to
 * `from`. */
bool mirror_judge_batch(const struct partition *p, int64_t from, const struct batch_header *ours,
                        const struct batch_header *theirs, struct cut *cut);
/* The leader has the batch at `refused` only in the store. Returns true if that is dealt with, and
 * sets *err then. */
bool mirror_skips_stored(struct partition *p, int64_t refused, enum error_code *err,
                         struct partition_effects *fx);

/* --- Deletion --- */

/* Call it when the log start may have risen. */
void mirror_forget_deleted(struct partition *p);
/* How far the log may be compacted, if others allow it up to `end`. Without a mirror that is `end`,
 * once the replica has a role. */
int64_t mirror_compactable_end(struct partition *p, int64_t end);
