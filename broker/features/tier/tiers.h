/*
 * Tiered storage on this broker: opens the store, gives the replicas their reader, and runs the
 * jobs of the partitions that it leads (replication/tier/). A node without a store has none of
 * this, and all calls take NULL.
 */
#pragma once

#include "broker/core/cluster/wiring.h"
#include "broker/subsystem.h"
#include "replication/tier/cache.h"
#include "replication/tier/job.h"

/* For DeleteRecords: commits the start of a tiered partition, unless the replica has it already. It
 * does not wait, and needs no store. */
void tiers_raise_start(struct quorum *quorum, struct replica *r, int64_t offset,
                       int64_t timeout_ms);

struct tiers_calls {
    int64_t requests, bytes, errors;
};

struct tiers_status {
    struct tiers_calls calls[STORE_OPS]; /* without the cache's */
    struct tier_cache_counts cache;
    int64_t failing_ms;             /* for how long the store has failed; -1: it works */
    char reason[STORE_REASON_SIZE]; /* of that */
    /* The same for reads of clients, with cache.reason. It ends a minute after the last one. */
    int64_t reads_failing_ms;
};

/* Returns false without a store. Any thread. */
bool tiers_status(struct tiers *t, struct tiers_status *out);

/* A partition that this broker leads, as of the last check. */
struct tiers_partition {
    int64_t lag_bytes;                          /* committed records that wait for their upload */
    int64_t lag_ms;                             /* since when */
    bool overdue;                               /* their upload is due */
    int64_t undeleted_bytes, undeleted_objects; /* their deletion in the store is due */
    bool failing;                               /* its last job has failed, */
    char reason[STORE_REASON_SIZE];
};

/* Returns false if it is not tiered, or not led here. Any thread. */
bool tiers_partition(struct tiers *t, struct uuid topic_id, int32_t index,
                     struct tiers_partition *out);
