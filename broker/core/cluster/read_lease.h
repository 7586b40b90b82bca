/*
 * What a broker may still tell consumers when no controller answers it (enum read_right in self.h).
 *
 * It cannot tell whether the quorum is lost, or whether it is cut off and replaced. Its committed
 * records are right in both cases. The end of its logs is right only in the first.
 *
 * A refused connection proves nothing, because a firewall may refuse it. So only a controller ends
 * the doubt.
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
/* Call it with each attempt at a hello. */
void read_lease_turn(struct read_lease *r) ON(NET);
