/*
 * Copies the start offsets of the source's share groups. Below its start, all jobs of a queue are
 * finished. Those above it are delivered here, so a job may come twice, but none is skipped.
 *
 * A group has the source's starts until a member joins here. From then on it takes only those that
 * are further on, and only while it has no members. A start that goes back at the source is then
 * reported (queue_marks.h).
 */
#pragma once

#include "broker/features/mirror/metadata/gate.h"
#include "broker/features/mirror/task/task.h"

struct source_queue {
    struct slice id;
    int32_t broker; /* its coordinator at the source; -1: not known */
    bool has_members;
};

struct queues_round {
    const struct source_queue *listed; /* by the source, and coordinated by this node */
    size_t listed_count;
    struct gate_group *waiting; /* `held` is set for those that may not join yet */
    size_t waiting_count;
    bool reached; /* the source answers */
};

/* Returns false if the copy is not whole. */
bool queue_starts_copy(struct mirror_task *task, const struct queues_round *round);
/* Whether this is a share group whose starts are those of this mirror's source. Any thread. */
bool queue_follows(const struct services *parts, const struct image *img, struct slice mirror,
                   struct slice group);

/* Whether a mirror sets the starts of this group in this topic, which may be NULL. Any thread. */
bool queue_is_copy(const struct services *parts, const struct image *img, struct slice group,
                   const struct image_topic *topic);

struct queue_sought {
    struct slice group;
    const struct image_topic *topic;
    enum { QUEUE_UNSEEN, QUEUE_FOUND, QUEUE_MISSING } answer;
};
/* Asks whether the source has these queues. A group that the mirror leaves alone counts as
 * found. */
void queue_starts_seek(struct mirror_task *task, struct queue_sought *all, int32_t count);
/* From now on the queues of the mirror's sealed topics count as copies. With `expels`, their
 * present workers will have to join again. */
void queue_starts_hand_over(struct mirror_task *task, bool expels);
/* The same for one group, unless it is no share group. */
void queue_hand_over(struct mirror_task *task, struct slice group);
/* The starts of the mirror's topics, for a failover point. */
struct mirror_facts_queue *queue_starts_list(struct mirror_task *task, int32_t *count);
/* Before a cut: no queue starts after these ends, nor a copied one after its start in `point`,
 * which may be NULL. */
bool queue_starts_lower(struct mirror_task *task, const struct command_mirrored *ends,
                        int32_t count, const struct mirror_facts_response *point);
