/*
 * Moves a cluster here: everything of a mirror but the copy of its records
 * (broker/features/mirror/records).
 *
 * Each mirror has two threads on each node. One copies the offsets of the groups that the node
 * coordinates. The other works only on the active controller: it copies topics, settings, ACLs and
 * quotas, and drives promotions. Without a mirror there is no thread.
 */
#pragma once

#include "broker/core/requests/request.h"
#include "broker/features/mirror/task.h"

struct mirror_control *mirror_control_new(const struct mirror_control_parts *parts);
/* Ends the threads. Call it after the server has stopped, and before the parts do. */
void mirror_control_stop(struct mirror_control *m);
/* Call it after the network threads have ended. */
void mirror_control_free(struct mirror_control *m);
/* QUORUM thread. */
void mirror_control_published(struct mirror_control *m, const struct image *img);

/* Returns true if a new member has to ask again, because its group may still be at a source. The
 * offsets are then copied once more. Any thread. */
bool mirror_control_holds_group(struct mirror_control *m, const struct image *img,
                                struct slice group);

/* These answer AlterMirror and DescribeMirrors. */
void mirror_control_alter(struct mirror_control *m, struct request *req) ON(NET);
void mirror_control_describe(struct mirror_control *m, struct request *req) ON(NET);
/* What this node knows of a mirror. The answer is in the arena. Any thread. */
void mirror_control_progress(struct mirror_control *m, const struct mirror_progress_request *in,
                             struct arena *arena, struct mirror_progress_response *out);
