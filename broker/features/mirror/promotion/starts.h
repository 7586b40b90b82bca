/*
 * A site that follows takes over the other site's log starts. So it deletes the oldest records if
 * the other site no longer has them, and then neither site has them. Nothing here changes anything.
 */
#pragma once

#include "broker/features/mirror/task.h"

/* Says how many offsets these topics lose at their starts if they follow the other site. Offsets
 * that are past their retention.ms here do not count. With `refuses`, a loss that is not
 * `accepted`, or one that cannot be counted, is a problem. Returns false after a problem. */
bool starts_compare(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                    bool refuses, struct slice accepted);
