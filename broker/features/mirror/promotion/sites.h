/*
 * Two sites change sides. pair.h has the states, and decides the steps.
 *
 *   failover  the copy takes writes, without its source
 *   failback  the former source follows that copy, and sets aside what only it has
 *   reverse   the source stops taking writes, has its copy promoted, and follows it
 *
 * The last two run in the cluster that will follow. Both may be repeated after any failure.
 */
#pragma once

#include "broker/features/mirror/task/pair.h"
#include "broker/features/mirror/task/task.h"

/* The source's answer to MirrorFacts. NULL after a problem. */
const struct mirror_facts_response *facts_ask(struct mirror_task *task,
                                              struct mirror_facts_request in);
/* These topics at the source, in their order. NULL after a problem. The source learns which of them
 * take writes here, so that it can report two writers, too. */
const struct pair_side *sides_ask(struct mirror_task *task, const struct image_topic **topics,
                                  int32_t count);

struct turn {
    struct slice accepted;         /* differences */
    struct image_resource *mirror; /* with the given options; it has room for two more */
    bool reverses, dry;
    int32_t timeout_ms;                /* of the promotion */
    const struct image_topic **topics; /* set to those that follow afterwards */
    int32_t count;
};
/* A failback, or a reversal. */
bool sites_turn(struct mirror_task *task, struct turn *t);

/* --- failover.c --- */

struct failover {
    bool consistent, dry;
    int64_t point_age_ms_max; /* when the source last answered; 0: the default */
};
/* `topics` follow the task's mirror. */
bool sites_failover(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                    struct failover how);

/* --- restored.c: a source that was restored is not followed until somebody says so --- */

/* The value for MIRROR_GENERATION; null: the source does not tell it. False after a problem. */
bool generation_ask(struct mirror_task *task, struct slice *out);
/* Stores it in a mirror that has none. */
void generation_adopt(struct mirror_task *task);
/* Says what the copy has more than its restored source, and lets it follow. */
bool restored_follow(struct mirror_task *task, bool dry);

/* --- creation.c --- */

/* Creates the mirror, for a source with this id. */
bool mirror_create(struct mirror_task *task, struct image_resource *mirror,
                   struct slice cluster_id);
