/*
 * The node's side of handovers. The replicas decide (replication/partition/partition_handover.h).
 *
 * Batches that arrive meanwhile are parked until the next leader is known. They are then refused,
 * and the answer names that leader. So producers need one retry, however long it takes.
 */
#pragma once

#include "broker/self.h"
#include "coord/image/image.h"
#include "replication/replicas/replicas.h"

/* Returns true if another broker can take over. `img` may be NULL. */
bool handover_has_successor(const struct image *img, int32_t node_id);
/* Begins the handover of all replicas before a clean stop, and waits for their verdicts. It allows
 * `fence_ms` for a dead follower to be fenced, and as long for a lost lease to return. Runs on the
 * main thread. */
void handover_begin(struct self *self, struct replicas *replicas, int64_t fence_ms);
/* Returns true if batches for a partition that this node leads shall wait for a newer image. Any
 * thread. */
bool handover_holds(const struct self *self, struct replicas *replicas, const struct image *img,
                    const struct image_topic *topic, int32_t index);

/* The key of a map of partitions whose handovers are put off. */
struct handover_key {
    struct uuid topic_id;
    int32_t partition;
};
