/* The topic of one run. Functions that return an int return an exit status. */
#pragma once

#include "cli/args.h"
#include "cli/bench/plan.h"
#include "cli/client/cluster.h"

struct own_topic {
    struct create_topics_topic wanted; /* it lives in the cluster's arena */
    bool may_exist;                    /* its creation was asked for, and was not refused */
};

/* Returns the free bytes of the fullest disk, or -1 if no broker tells. It asks the brokers that
 * are connected. */
int64_t own_topic_room(struct cluster *c);
/* Chooses the name, and checks that the cluster would create and delete it. Changes nothing. */
[[nodiscard]] int own_topic_prepare(struct own_topic *t, struct cluster *c, const struct args *a,
                                    const struct plan *p);
/* Call own_topic_remove() afterwards, also if this fails. */
[[nodiscard]] int own_topic_create(struct own_topic *t, struct cluster *c);
/* Tries for some time, and at any broker. Clears may_exist, or says how to remove it by hand. */
[[nodiscard]] int own_topic_remove(struct own_topic *t, struct cluster *c);
