/* Copies the committed offsets of the source's groups. */
#pragma once

#include "broker/features/mirror/metadata/gate.h"
#include "broker/features/mirror/task.h"

/* Copies the groups that this node coordinates, and sets `open` for those waiting ones that may
 * join now. Returns false if the copy is not whole. */
bool offsets_copy(struct mirror_task *task, struct gate_group *waiting, size_t count);

struct groups_seen {
    int32_t groups, with_members, share_groups;
};
/* Reads all groups. Those that have a lower offset here are a problem, also after `between` was
 * called. `between` may be NULL: then nothing is compared. */
bool offsets_compare(struct mirror_task *task, bool (*between)(struct mirror_task *task),
                     struct groups_seen *seen);

/* Whether the group has had members here, so that the mirror leaves it alone. `returned`: topics of
 * the mirror were this cluster's own before, and so were their groups. */
bool offsets_are_ours(const struct services *parts, struct slice group, bool returned);
bool offsets_have_returned(struct mirror_task *task);
