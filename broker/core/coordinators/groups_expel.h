/* Ends the sessions of a group's members before their time. Any thread. */
#pragma once

#include "broker/core/coordinators/groups.h"

/* Members that still run join again. One that waits for a rebalance stays, and so do all if this
 * node does not coordinate the group. So call it until groups_stored_members() is 0. */
void groups_expel(struct groups *gs, struct slice id);
