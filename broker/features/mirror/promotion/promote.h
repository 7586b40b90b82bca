/*
 * A promotion: the topics stop following, and take writes.
 *
 *   promote_begin: CLOSING -> the active controller: promote_drive -> PROMOTED, or FOLLOWING again
 *
 * The metadata has all that a promotion needs, so the next controller goes on with it.
 */
#pragma once

#include "broker/features/mirror/task/pair.h"
#include "broker/features/mirror/task/task.h"

/* Submits a change of these topics' state. `c` has all but the mirror, the time and the topics. */
void states_change(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                   struct change_mirrored c);
/* Returns the attempt's number, or 0 after a problem. */
int64_t promote_begin(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                      int flags, int64_t limit_ms);
/* Drives one promotion to its end. Returns false if there is none. `rest` ends it early. */
bool promote_drive(struct mirror_task *task, struct rest *rest);

/* Waits until each broker has copied its groups' offsets after this call. */
bool offsets_freshen(struct mirror_task *task);

/* --- fence.c: max.message.bytes=0 at the source --- */

bool fence_set(struct mirror_task *task, const struct image_topic **topics, int32_t count);
/* Gives those of these topics that the mirror has fenced their old setting again. */
bool fence_lift(struct mirror_task *task, const struct image_topic **topics, int32_t count);

/* --- transactions.c --- */

/* Takes over the source's transactional ids. It is a problem if a transaction has a topic of this
 * attempt. */
bool transactions_copy(struct mirror_task *task, const struct metadata_response *m, int64_t attempt,
                       int32_t coordinator_epoch);

/* --- watch.c: after the promotion --- */

/* Looks at the source's ends of promoted topics. Returns those that have moved without `mirror
 * back`. */
struct mirror_progress_forgotten *watch_promoted(struct mirror_task *task,
                                                 const struct metadata_response *m, int32_t *count);
/* Notes in the ledger which topics are promoted. */
void watch_note_promoted(struct mirror_task *task);
/* Submits that retention and compaction stop at these offsets. NULL: nowhere. */
void watch_hold(struct mirror_task *task, const struct image_topic *topic, const int64_t *offsets,
                int32_t count);
