/*
 * Counters of each topic on this node. Replicas of a topic share one object, which lives as long as
 * the last of them. So a topic's sums do not fall when one of its replicas leaves the node.
 *
 * Any thread may count, without a lock. Partitions are spread over several cache lines, so that
 * threads rarely write to the same one.
 */
#pragma once

#include <stdatomic.h>

#include "proto/base/map.h"
#include "proto/base/thread.h"

enum traffic_kind {
    TRAFFIC_RECORDS_IN,
    TRAFFIC_BYTES_IN,
    TRAFFIC_BYTES_OUT,         /* to consumers */
    TRAFFIC_REPLICA_BYTES_OUT, /* to followers */
    TRAFFIC_PRODUCES,          /* partitions in Produce requests */
    TRAFFIC_PRODUCES_FAILED,
    TRAFFIC_FETCHES, /* reads of partitions for Fetch requests */
    TRAFFIC_FETCHES_FAILED,
    TRAFFIC_KINDS
};

/* One cache line. */
struct traffic_counts {
    alignas(64) _Atomic uint64_t of[TRAFFIC_KINDS];
};

struct traffic;

/* The counters of all topics. */
struct traffics {
    struct mutex lock;
    struct map topics;            /* guarded by lock; topic id -> struct traffic */
    uint64_t past[TRAFFIC_KINDS]; /* guarded by lock; the sums of topics that have left the node */
};

void traffics_init(struct traffics *all);
void traffics_deinit(struct traffics *all);

/* Returns the topic's object with a new reference. */
struct traffic *traffic_ref(struct traffics *all, struct uuid topic_id);
void traffic_unref(struct traffics *all, struct traffic *t);
/* Returns the counters to which this partition adds. */
struct traffic_counts *traffic_counts(struct traffic *t, int32_t partition);

static inline void traffic_add(struct traffic_counts *counts, enum traffic_kind kind, uint64_t more)
{
    atomic_fetch_add_explicit(&counts->of[kind], more, memory_order_relaxed);
}

/* Reads the topic's sums. Returns false if the node has no replica of it. */
bool traffic_read(struct traffics *all, struct uuid topic_id, uint64_t sums[TRAFFIC_KINDS]);
/* Reads the sums of all topics, with those that have left the node. */
void traffics_read(struct traffics *all, uint64_t sums[TRAFFIC_KINDS]);
