/*
 * Compares the replicas of the partitions that this broker leads, one at a time, in the background
 * (proto/comparison.h). log.scrub.interval.ms is the time between two passes, and each broker reads
 * at its log.scrub.bytes.per.second.
 *
 * The first pass waits an hour at most after the start. Partitions that differed, or that could not
 * be compared fully, are tried again every ten minutes while all their replicas are in sync.
 */
#pragma once

#include "broker/core/cluster/peers.h"
#include "broker/core/config/config.h"

struct patrol;

struct patrol_parts {
    const struct config *config;
    int32_t node_id;
    struct quorum *quorum;
    struct peers *peers;
    struct net_thread *thread;
};

struct patrol_counts {
    int64_t compared;  /* partitions, since the start */
    int64_t different; /* partitions with a replica that differed or was damaged the last time */
};

/* Returns NULL if this node does not scrub, or is no broker. The other functions accept that. */
struct patrol *patrol_start(const struct patrol_parts *parts);
/* Also frees it. It must not be called on a network thread. */
void patrol_stop(struct patrol *p);
struct patrol_counts patrol_counts(const struct patrol *p); /* any thread */
