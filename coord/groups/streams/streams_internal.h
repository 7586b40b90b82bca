/* Parts of a streams group. Only streams_*.c use them. */
#pragma once

#include "coord/groups/classic/group_internal.h"
#include "coord/groups/streams/streams_group.h"

/* --- Members (streams_members.c) --- */

struct streams_member *streams_member_add(struct streams_group *g, struct slice id);
void streams_member_remove(struct streams_group *g, struct streams_member *m);
/* A static member came back under a new id, and goes on with its tasks. */
void streams_member_rename(struct streams_group *g, struct streams_member *m, struct slice id);
struct streams_member *streams_member_find_instance(const struct streams_group *g,
                                                    struct slice instance_id);
void streams_member_tag(struct streams_member *m, struct slice key, struct slice value);
/* Updates the member from its heartbeat. Returns true if that calls for a new assignment. */
bool streams_member_update(struct streams_group *g, struct streams_member *m,
                           const struct streams_heartbeat *beat, struct group_effects *fx);
/* Call it when the member's endpoint or its tasks have changed, or before it is removed. */
void streams_endpoints_changed(struct streams_group *g, const struct streams_member *m);

/* --- Assignment (streams_assign.c) --- */

/* Gives every member its target. Without a topology that is ready, all targets are empty. */
void streams_assign(struct streams_group *g);

/* --- Reconciliation (streams_reconcile.c) --- */

/* Brings the member closer to its target. owned is NULL when it did not name its tasks. Returns
 * true if the member has changed. */
bool streams_reconcile(struct streams_group *g, struct streams_member *m,
                       const struct partition_set *owned, int64_t now_ms);
/* True if all these tasks are assigned to the member, or are standby tasks that became active. */
bool streams_member_may_have(const struct streams_member *m, const struct partition_set *owned);
bool streams_member_is_reconciled(const struct streams_group *g, const struct streams_member *m);

/* --- Answers (streams_answer.c) --- */

void streams_answer_status(struct streams_heartbeat *beat, enum streams_status status,
                           struct slice detail);
/* `tasks`: the answer has the member's tasks. */
void streams_answer(const struct streams_group *g, const struct streams_member *m, bool tasks,
                    struct streams_heartbeat *beat);
/* Returns the tasks of one role by subtopology, in the arena. */
struct streams_group_heartbeat_task_ids_result *streams_tasks_list(const struct streams_topology *t,
                                                                   const struct partition_set *set,
                                                                   enum task_role role,
                                                                   struct arena *arena,
                                                                   int32_t *count);
