/* The part of a log folder's reserve (reserve.c) that comes before the replicas are opened. */
#pragma once

#include "replication/log/files/fs.h"

/* Frees the reserve if the disk is full already. The metadata is opened first, and needs room. */
void reserve_before_start(const struct fs *fs, const char *dir, int64_t reserve_bytes);
