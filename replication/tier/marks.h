/*
 * What a cluster has in the store beside its partitions, and what it does there as a whole.
 *
 *   CLUSTER/stores/ID      tells a broker that its settings name the store that the others use
 *   CLUSTER/generations/N  the cluster was restored; earlier generations must delete nothing
 *   CLUSTER/counts/ID/GENERATION-NODE/N   the number that a broker has last put into the metadata
 *
 * These calls wait for the store. They return 0, or -errno with the reason in the outcome.
 */
#pragma once

#include "replication/tier/job.h"

[[nodiscard]] int tier_mark_store(const struct tier_hands *hands,
                                  const struct tier_options *options, struct slice id,
                                  struct tier_outcome *outcome);
/* -ENOENT: it is another store. */
[[nodiscard]] int tier_check_store(const struct tier_hands *hands,
                                   const struct tier_options *options, struct slice id,
                                   struct tier_outcome *outcome);
/* Call it before this generation deletes anything. */
[[nodiscard]] int tier_mark_generation(const struct tier_hands *hands,
                                       const struct tier_options *options,
                                       struct tier_outcome *outcome);

/* A broker counts, first in the metadata and then in the store. If the store has a higher number,
 * the nodes' folders were copied, and the copy has the same generation. Each of the two would take
 * the other's objects for garbage. */
struct tier_count {
    struct slice store_id;
    int32_t node_id;
    int64_t number; /* that the metadata has; the next one is written */
    bool is_copied; /* the result: the next generation was marked, so neither deletes anything */
    int (*commit)(void *arg, int64_t number);
    void *arg;
};
[[nodiscard]] int tier_count(const struct tier_hands *hands, const struct tier_options *options,
                             struct tier_count *count, struct tier_outcome *outcome);

/* Deletes the call's keys. -EPERM: there is a later generation, which may need them. */
[[nodiscard]] int tier_delete(const struct tier_hands *hands, const struct tier_options *options,
                              struct store_call *call, struct tier_outcome *outcome);

/* Deletes the objects of the topics for which is_deleted() says so. *found is their number. */
struct tier_topics {
    bool (*is_deleted)(void *arg, struct uuid topic_id);
    void *arg;
    int found;
};
[[nodiscard]] int tier_sweep_topics(const struct tier_hands *hands,
                                    const struct tier_options *options, struct tier_topics *topics,
                                    struct tier_outcome *outcome);

/* Tries all four calls, and a range, on an object of its own. A refused deletion is only logged. */
[[nodiscard]] int tier_probe(const struct tier_hands *hands, const struct tier_options *options,
                             struct slice id, struct tier_outcome *outcome);
