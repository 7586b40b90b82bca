/* Raises a cluster of an older release to LEVEL_FLOOR when all its nodes know that level, and says
 * what it waits for until then (coord/image/level.h). Every node tries, because the controller may
 * be one that still has the old software. */
#pragma once

#include "broker/core/cluster/level_survey.h"
#include "broker/core/cluster/link.h"

/* A zeroed struct is valid. It must outlive the node's threads. */
struct floor {
    const struct link_parts *parts;
    struct image *img; /* not NULL while a survey is under way */
    struct level_survey survey;
    int64_t next_ms;        /* of the next turn */
    int64_t quiet_since_ms; /* the last warning, or the first turn below the floor; 0: none yet */
    uint32_t told_reason;   /* the checksum of that warning's reason */
};

/* Call it often, on parts->thread. */
void floor_turn(struct floor *f, const struct link_parts *parts) ON(NET);
