/* The answers to AlterMirror and DescribeMirrors. They run in a task of their own. */
#pragma once

#include "broker/features/mirror/task/task.h"

void actions_run(struct mirror_task *task, const struct alter_mirror_request *in,
                 struct arena *arena, struct alter_mirror_response *out);
void status_run(struct mirror_task *task, const struct describe_mirrors_request *in,
                struct arena *arena, struct describe_mirrors_response *out);

/* --- check.c --- */

/* Reads the source of a mirror that does not exist yet, and says what a mirror would do. Returns
 * the source's topics, or NULL if it does not answer. */
const struct metadata_response *check_source(struct mirror_task *task);
