/* Finds what happened between two images. Pure. */
#pragma once

#include "coord/database/events_table.h"
#include "coord/image/image.h"

/* Appends rows without time and node. All partitions with the same change share one row, so a
 * failover makes a few rows however many partitions there are. */
void events_of_images(const struct image *before, const struct image *now, struct arena *arena,
                      struct events_rows *out);
/* from_mirrors.c: the same for the topics of mirrors. */
void events_of_mirrors(const struct image *before, const struct image *now, struct arena *arena,
                       struct events_rows *out);
/* Returns false if a topic that both images have is in another state of its mirror. */
bool events_same_mirror_states(const struct image *before, const struct image *now);
