/* Finds what happened between two images. Pure. */
#pragma once

#include "coord/database/events_table.h"
#include "coord/image/image.h"

/* Appends rows without time and node. All partitions with the same change share one row, so a
 * failover makes a few rows however many partitions there are. */
void events_of_images(const struct image *before, const struct image *now, struct arena *arena,
                      struct events_rows *out);
