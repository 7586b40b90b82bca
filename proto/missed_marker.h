/*
 * The end of a transaction, which a partition has missed because its topic was deleted. coord/
 * notes it. If the topic comes back, replication/ writes the marker before any other batch.
 */
#pragma once

#include "proto/base/slice.h"

struct missed_marker {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch; /* at the deletion; transactions that began later are not meant */
    int64_t producer_id;
    int32_t producer_epoch;
    bool commits;
};
