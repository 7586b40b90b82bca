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

struct moving *moving_new(const struct moving_parts *parts);
/* Ends the threads. Call it after the server has stopped, and before the parts do. */
void moving_stop(struct moving *m);
/* Call it after the network threads have ended. */
void moving_free(struct moving *m);
/* QUORUM thread. */
void moving_published(struct moving *m, const struct image *img);

/* Returns true if a new member has to ask again, because its group may still be at a source. The
 * offsets are then copied once more. Any thread. */
bool moving_holds_group(struct moving *m, const struct image *img, struct slice group);

/* These answer AlterMirror and DescribeMirrors. */
void moving_alter(struct moving *m, struct request *req) ON(NET);
void moving_describe(struct moving *m, struct request *req) ON(NET);
/* What this node knows of a mirror. The answer is in the arena. Any thread. */
void moving_progress(struct moving *m, const struct mirror_progress_request *in,
                     struct arena *arena, struct mirror_progress_response *out);
