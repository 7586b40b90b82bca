/*
 * Makes a store of a function that blocks. Reads that somebody waits for, reads ahead, and all
 * other calls each have their own threads, so none of them holds up the others.
 */
#pragma once

#include <stdatomic.h>

#include "broker/features/tier/store/store_open.h"
#include "proto/base/work_queue.h"

#define LANE_CALLS       8 /* at a time */
#define LANE_AHEAD_CALLS 24

enum lanes_call { LANES_PUT, LANES_GET, LANES_LIST, LANES_DELETE };
enum lane { LANE_READ, LANE_AHEAD, LANE_REST, LANES };

/* A store embeds it, zeroed, and sets the two functions. */
struct lanes {
    /* Returns the call's err, and sets its reason. It ends soon once `stopped` is set. */
    int (*run)(struct lanes *lanes, enum lanes_call kind, struct store_call *call);
    void (*free)(struct lanes *lanes); /* after the last call */
    atomic_bool stopped;
    _Atomic int64_t ahead_ms; /* of the store's clock, once it has refused ours */
    struct work_queue *threads[LANES];
};

void lanes_start(struct lanes *lanes, struct store_host *out);
