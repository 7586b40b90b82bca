/*
 * Deletes on this node what the cluster has deleted: topics, and replicas that moved away. The
 * metadata remembers them, so a node that was down learns of them at its start. What the metadata
 * does not know is kept. All of this runs on the wiring's thread.
 */
#pragma once

#include "coord/image/image.h"

struct quorum;
struct replicas;

/* Sorts out the logs that were found at the start, by the first complete image. */
void leftovers_sort_out(struct replicas *rs, struct quorum *quorum, const struct image *img,
                        int32_t node_id);
/* Topics of `before` may be gone for good: this deletes what was kept or set aside of them. */
void leftovers_delete(struct replicas *rs, const struct image *before, const struct image *img,
                      int32_t node_id);
