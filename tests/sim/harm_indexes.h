/* Damages files that a node can build again from its records, while it is down. Nothing may be lost
 * by that, so it may happen to any number of replicas. */
#pragma once

#include <stdint.h>

#include "replication/log/files/fs.h"

/* Removes, empties or changes a transaction index of the partition. `chance` decides how. Returns
 * whether there was one. */
bool harm_indexes(const struct fs *fs, const char *topic, int index, uint64_t chance);
