/* Tells how far slow replicas are behind this node, for the check before a restart. */
#pragma once

#include "coord/controller/reach.h"
#include "coord/image/image.h"
#include "replication/replicas/replicas.h"

/* Adds one for each replica in reserve (coord/image/demotion.h) of the partitions that this node
 * leads. Any thread. */
void backlogs_add(struct reach *to, struct replicas *replicas, const struct image *img);
