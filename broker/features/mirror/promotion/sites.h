/*
 * Two sites change sides.
 *
 *   failover  the copy takes writes, without its source
 *   failback  the former source follows that copy, and sets aside what only it has
 *   reverse   the source stops taking writes, has its copy promoted, and follows it
 *
 * The last two run in the cluster that will follow. Both may be repeated after any failure.
 */
#pragma once

#include "broker/features/mirror/task.h"

/* The source's answer to MirrorFacts. NULL after a problem. */
const struct mirror_facts_response *facts_ask(struct mirror_task *task,
                                              struct mirror_facts_request in);

/* `topics` follow the task's mirror. */
bool sites_failover(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                    bool consistent);

struct turn {
    struct slice accepted;         /* differences */
    struct image_resource *mirror; /* as it shall be; it has room for one more setting */
    bool reverses;
    int32_t timeout_ms;                /* of the promotion */
    const struct image_topic **topics; /* set to those that follow afterwards */
    int32_t count;
};
/* A failback, or a reversal. */
bool sites_turn(struct mirror_task *task, struct turn *t);

/* --- actions.c --- */

/* Creates the mirror, for a source with this id. */
bool mirror_create(struct mirror_task *task, struct image_resource *mirror,
                   struct slice cluster_id);
/* Waits until the other brokers have the task's image. */
void brokers_await(struct mirror_task *task);
