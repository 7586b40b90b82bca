/* A quick check of an encoded snapshot. database.h has the functions that make and restore one. */
#pragma once

#include "proto/base/slice.h"

/* Compares the checksum only, so it is much quicker than database_snapshot_intact(). A snapshot of
 * an older version has none, and passes. Any thread. */
bool database_snapshot_checksum_right(struct slice bytes);
