/*
 * Whether a partition's replicas are placed as safely as the brokers allow. Pure. The controller
 * moves replicas by this test, and `doctor` reports by it.
 */
#pragma once

#include "proto/base/slice.h"
#include "proto/base/vec.h"

/* From the worst to the best. */
enum spread {
    SPREAD_LACKS_COPIES, /* a replica is on none of the brokers */
    SPREAD_LACKS_RACKS,  /* two replicas share a rack, and another rack has none */
    SPREAD_GOOD,
};

struct spread_broker {
    int32_t node_id;
    struct slice rack;
};

/* The brokers that count. The caller zeroes it, and frees the list. */
struct spread_brokers {
    VEC(struct spread_broker) list;
    int racks;
    bool rackless; /* a broker names no rack, so racks are not judged */
};

/* `rack` is borrowed. It is null or empty if the broker has none. */
void spread_add(struct spread_brokers *b, int32_t node_id, struct slice rack);
enum spread spread_of(const struct spread_brokers *b, const int32_t *replicas, int count);
/* In how many racks these replicas are. */
int spread_racks(const struct spread_brokers *b, const int32_t *replicas, int count);
