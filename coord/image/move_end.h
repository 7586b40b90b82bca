/*
 * When a move may remove its old replicas. It may if all of its target is in sync.
 *
 * From LEVEL_REPLACING_MOVES on, a replica that it keeps need not be in sync, as in Kafka, if the
 * move costs no copy: all new replicas are in sync, and they are at least as many as it removes.
 * Unlike in Kafka, two copies must also remain in sync, and min.insync.replicas. Records may have
 * been acknowledged with the help of the old replica.
 */
#pragma once

#include "coord/image/image.h"

/* `in_sync` has one bit for each position in p->replicas. False if the partition does not move. */
bool move_may_end(const struct image *img, const struct image_partition *p, int min_isr,
                  uint32_t in_sync);
