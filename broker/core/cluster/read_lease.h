/*
 * What a broker may still tell consumers when no controller answers it (enum read_right in self.h).
 *
 * It cannot tell whether the quorum is lost, or whether it is cut off and replaced. Its committed
 * records are right in both cases. The end of its logs is right only in the first.
 *
 * One sign is sure: no controller exists while so many voters refuse connections that the others
 * are no majority. A controller that comes later fences nobody before a lease has passed
 * (controller_lease_ms). So each such sign extends the lease, for reading only. Once that has run
 * out, the broker may have been replaced, and only a controller ends the doubt.
 *
 * All of it runs on the link's thread.
 */
#pragma once

#include "broker/core/cluster/link.h"

struct read_lease;

struct read_lease *read_lease_start(const struct link_parts *parts) ON(NET);
void read_lease_stop(struct read_lease *r) ON(NET);
/* A controller has accepted a hello. */
void read_lease_heard(struct read_lease *r) ON(NET);
/* At this time no controller existed (controller_search.h). */
void read_lease_extend(struct read_lease *r, int64_t sign_ms) ON(NET);
/* Call it with each attempt at a hello. */
void read_lease_turn(struct read_lease *r) ON(NET);
