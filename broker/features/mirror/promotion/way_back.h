/*
 * The states of `millrace mirror back`. The command sends the records in between.
 *
 *   PROMOTED --begin, seal--> SEALED --follow--> FOLLOWING
 *            <-----undo------
 *
 * Each step may be repeated, and returns false after a problem. Its topics are promoted or sealed.
 */
#pragma once

#include "broker/features/mirror/task/task.h"

/* Refuses topics that a change of sides has sealed. */
bool way_back_allows(struct mirror_task *task, const struct image_topic **topics, int32_t count);
/* Lifts the fence, and lets retention and compaction wait for the source. */
bool way_back_begin(struct mirror_task *task, const struct image_topic **topics, int32_t count);
/* *transactions may still write to the topics. */
bool way_back_seal(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                   int32_t *transactions);
bool way_back_undo(struct mirror_task *task, const struct image_topic **topics, int32_t count);
/* Checks that the source has all. A topic that cannot follow again stays sealed. */
bool way_back_follow(struct mirror_task *task, const struct image_topic **topics, int32_t count);

bool way_back_is_over(const struct image_topic *topic);
void way_back_tell_sealed(struct mirror_task *task, const struct image_topic *topic);
