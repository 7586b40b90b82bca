/* The parts of a reserve (reserve.c) that need no replicas. They are all that a folder with only
 * the metadata has: nothing can be deleted there, so its reserve is kept for the next start. */
#pragma once

#include "replication/log/files/fs.h"

/* Frees the reserve if the disk is full already. The metadata is opened first, and needs room. */
void reserve_before_start(const struct fs *fs, const char *dir, int64_t reserve_bytes);
/* Holds the reserve. Returns false if there is too little room for that. */
bool reserve_after_start(const struct fs *fs, const char *dir, int64_t reserve_bytes);
