/*
 * Chooses brokers for the replicas of new partitions. Pure.
 *
 * The first replica goes to the active broker that leads the fewest partitions. The others go to
 * the brokers with the fewest replicas, on racks that the partition does not have yet. Inactive
 * brokers are used only when there are too few active ones. The same holds for demoted brokers,
 * unless they add a rack. Ties are broken in turn, so that the same brokers do not always share
 * partitions.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/arena.h"
#include "proto/base/check.h"
#include "proto/base/vec.h"
#include "proto/spread.h"

struct placement_load {
    int32_t node_id;
    int64_t leaders; /* partitions whose first replica it has */
    int64_t replicas;
};

/* Sums over all partitions of an image. The state machine keeps them up to date, so that a new
 * topic does not have to count the others. Zeroed: no partitions. */
struct placement_counts {
    VEC(struct placement_load) loads;
    int64_t partitions;
};

/* Adds these partitions to the sums (sign 1), or takes them out (sign -1). */
void placement_count(struct placement_counts *counts, const struct image_partition *partitions,
                     int32_t partitions_count, int sign);

/* True when new replicas may be placed on this broker. False when all its log folders are cordoned
 * (cordon.h). */
bool placement_allows(const struct image *img, int32_t node_id);

/* The brokers over whose racks replicas should be spread. One that is down counts, because it keeps
 * its replicas and its rack. */
void placement_brokers(const struct image *img, struct spread_brokers *out);

struct placement_missed {
    VEC(int32_t) node_ids;
};

/* Adds the brokers, each once, whose racks these partitions should have and do not. `replicas` has
 * a row of `factor` node ids for each. */
void placement_missed_add(struct placement_missed *missed, const struct image *img,
                          const int32_t *replicas, int32_t partitions_count, int factor);

/* replicas: partitions_count rows of replication_factor node ids each.
 *   ERR_INVALID_REPLICATION_FACTOR  too few brokers that may get replicas, or none is active */
enum error_code placement_choose(const struct image *img, const struct placement_counts *counts,
                                 int32_t partitions_count, int replication_factor,
                                 struct arena *arena, int32_t **replicas);
