/* The schema registry in the life of a mirror. Functions return false after a problem. They do
 * nothing for a mirror that has no registry to follow. */
#pragma once

#include "broker/features/mirror/task/task.h"
#include "coord/image/schema_mirror.h"

/* Whether these may be MIRROR_REGISTRY. Settings are not secret, so they have no password. */
bool schemas_urls_are_valid(struct slice urls);
/* For a mirror that does not exist yet; and just after it was created. */
bool schemas_check(struct mirror_task *task);
bool schemas_begin(struct mirror_task *task);
/* The task supposes new settings of the mirror `old`; and they were stored. */
bool schemas_before_set(struct mirror_task *task, const struct image_resource *old);
bool schemas_after_set(struct mirror_task *task);

/* The work of the mirror's thread. Returns the pause that follows, in ms. */
int64_t schemas_follow(struct mirror_task *task);
/* Copies all that the source had before this call. */
bool schemas_catch_up(struct mirror_task *task);
/* The same for the built-in registry of a source. It is cheap if nothing has changed. What cannot
 * be copied is no problem here: it must not hold the failover point of all topics back. */
bool schemas_keep_up(struct mirror_task *task);

/* Clients may register here from now on. The promotion of the last topic does that by itself. */
bool schemas_release(struct mirror_task *task);
/* Before these topics fail over. If they are the last ones, ids leap even if the registry never
 * followed, because the source may have given out some. */
bool schemas_before_failover(struct mirror_task *task, const struct image_topic **topics,
                             int32_t count, bool dry);
/* The source was restored. Says what is set aside. */
bool schemas_rejoin(struct mirror_task *task, bool dry);
/* Topics went back. The registry follows again once the source has all its schemas. */
bool schemas_went_back(struct mirror_task *task);

/* --- A change of sides, in the cluster that will follow --- */

bool schemas_tell_losses(struct mirror_task *task);
bool schemas_seal(struct mirror_task *task);
bool schemas_unseal(struct mirror_task *task);
bool schemas_hand_over(struct mirror_task *task);
