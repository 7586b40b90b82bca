/* Which members hold up a rebalance, for `millrace why group`. Any thread. */
#pragma once

#include "broker/core/coordinators/groups.h"
#include "proto/messages.h"

/* Fills out->awaited and out->awaited_total, if this node coordinates the group. */
void groups_awaited(struct groups *gs, struct slice id, struct arena *arena,
                    struct node_facts_response *out);
