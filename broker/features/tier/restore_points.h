/* Writes restore points (replication/tier/restore_points.h), if remote.storage.restore.key is set.
 * Each broker uploads its tails. One of them uploads the metadata, and deletes what is outdated. */
#pragma once

#include "proto/base/check.h"

struct config;
struct restore_points;
struct tiers;

/* Checks the key, if there is one. 0, or -EINVAL after logging it. */
[[nodiscard]] int restore_points_check(const struct config *c);
/* 0, or -errno after logging it. *out stays NULL without the key. */
[[nodiscard]] int restore_points_start(struct tiers *t, struct restore_points **out);
/* Call it after the store was stopped. It frees them. NULL is allowed. */
void restore_points_stop(struct restore_points *p);
