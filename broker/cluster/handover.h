/*
 * Prepares a clean stop, so that no record is lost. Before this node gives up its leaderships, it
 * accepts no more batches. It waits until the in-sync followers have all accepted records,
 * including those that were acknowledged with acks=1.
 *
 * Batches that arrive meanwhile are parked until the next leader is known. They are then refused,
 * and the answer names that leader. So producers lose neither time nor records.
 */
#pragma once

#include "broker/self.h"
#include "coord/image/image.h"
#include "replication/replicas.h"

/* Returns true if another broker can take over. `img` may be NULL. */
bool handover_has_successor(const struct image *img, int32_t node_id);
/* Stops accepting batches and waits for the followers, but not longer than `timeout_ms`. Runs on
 * the main thread. */
void handover_begin(struct self *self, struct replicas *replicas, int64_t timeout_ms);
/* Returns true if the node is leaving. It then appends nothing for clients. Any thread. */
bool handover_began(const struct self *self);
