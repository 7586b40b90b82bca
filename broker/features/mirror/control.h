/*
 * Moves a cluster here: everything of a mirror but the copy of its records
 * (broker/features/mirror/records).
 *
 * Each mirror has three threads on each node. One copies the offsets of the groups that the node
 * coordinates, and passes the failover point on to the node's leaders. The second works only on the
 * active controller: it copies topics, settings, ACLs and quotas, and drives promotions. The third
 * copies schemas, on the node that coordinates slot 0. Without a mirror there is no thread.
 */
#pragma once

#include "broker/core/requests/request.h"
#include "broker/features/mirror/task/task.h"
#include "broker/observe/events/from_log.h"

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

/* Another cluster says that it has taken these topics over. If they still take writes here, this
 * node reports that as a trouble, until they stop, or the other cluster falls silent. Any
 * thread. */
void mirror_control_taken_over(struct mirror_control *m, const struct image *img,
                               const struct mirror_facts_taken *topics, int32_t count);

/* The hooks in metrics_mirrors.c and from_mirrors.c. */
void metrics_mirrors_print(const struct services *from, struct exposition *e);
extern const struct log_rule MIRROR_LOG_EVENTS[];
void events_of_mirrors(const struct image *before, const struct image *now, struct arena *arena,
                       struct events_rows *out);
bool mirror_states_differ(const struct image *before, const struct image *now);
void why_mirrored(struct why *w, const struct why_span *s);
