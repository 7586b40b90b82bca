/* Copies the committed offsets of the source's groups. */
#pragma once

#include "broker/features/mirror/metadata/gate.h"
#include "broker/features/mirror/task/task.h"

/* Copies the groups that this node coordinates, and sets `open` for those waiting ones that may
 * join now. Returns false if the copy is not whole. */
bool offsets_copy(struct mirror_task *task, struct gate_group *waiting, size_t count);

struct groups_seen {
    int32_t groups, with_members, share_groups;
};
/* Reads all groups of the source, for `mirror check`. */
bool offsets_count(struct mirror_task *task, struct groups_seen *seen);

/* Whether the group has had members here, so that the mirror leaves it alone. `returned`: topics of
 * the mirror were this cluster's own before, and so were their groups. */
bool offsets_are_ours(const struct services *parts, struct slice group, bool returned);
bool offsets_have_returned(struct mirror_task *task);

/* Whether a member of this group has to wait at the gate. With `only_copied`, just a group that has
 * copied offsets of following topics does. Any thread. */
bool offsets_may_be_there(const struct services *parts, const struct image *img,
                          struct slice mirror, struct slice group, bool only_copied);
/* From now on the offsets that were committed here for these topics count as copies. With
 * `expels`, the present members of their groups will have to join again. */
bool offsets_hand_over(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                       bool expels);
/* Call it before these topics are deleted to be copied anew. Their groups and queues then wait at
 * the gate once, whatever else they have read. */
bool offsets_note_deleted(struct mirror_task *task, const struct image_topic **topics,
                          int32_t count);
