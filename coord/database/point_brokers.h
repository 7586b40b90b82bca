/* Gives the replicas in a snapshot (point_file.h) to the brokers of the cluster that is
 * restored. */
#pragma once

#include "coord/database/point_file.h"

/* Afterwards `ids` are the snapshot's only brokers. Those that were there keep their replicas, and
 * new ones take the places of the others. A partition loses replicas only if there are too few
 * brokers, and min.insync.replicas is then lowered to their number. Moves that were under way end
 * at their targets. `file` is changed in the same way. */
[[nodiscard]] int point_brokers_replace(const char *path, struct point_file *file,
                                        const int32_t *ids, size_t count);
