/*
 * Chooses the replica that a consumer reads from (KIP-392). If replica.selector.class is set and
 * the consumer names its rack, the leader sends it to an in-sync follower in that rack. The records
 * then do not leave the rack. Any consumer may read from any follower, up to the high watermark
 * that the follower knows.
 */
#pragma once

#include "broker/core/config/config.h"
#include "broker/core/requests/request.h"

constexpr int READ_REPLICA_VERSION = 11; /* the first version of Fetch that has the client's rack */

/* The brokers near a client. */
struct read_near {
    const int32_t *ids; /* in the request's arena */
    int count;
};

/* Returns -EINVAL, after logging it, if replica.selector.class names a class that is not built
 * in. */
[[nodiscard]] int read_replica_check(const struct config *c);
/* Returns true if replica.selector.class is the rack-aware selector. */
bool read_replica_is_selected(const struct config *c);
/* Returns the live brokers in the client's rack that it can reach through the listener it uses.
 * There are none if no selector is set, or if the client does not name its rack. */
struct read_near read_replica_near(struct request *req, struct slice rack);
