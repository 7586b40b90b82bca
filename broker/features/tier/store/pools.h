/*
 * Makes a store of a function that blocks. Reads that somebody waits for, reads ahead, and all
 * other calls each have their own threads, so none of them holds up the others.
 */
#pragma once

#include <stdatomic.h>

#include "broker/features/tier/store/store_open.h"
#include "proto/base/work_queue.h"

constexpr int POOL_CALLS = 8; /* at a time */
constexpr int POOL_AHEAD_CALLS = 24;

enum pools_call { POOLS_PUT, POOLS_GET, POOLS_LIST, POOLS_DELETE };
enum pool { POOL_READ, POOL_AHEAD, POOL_REST, POOLS };

/* A store embeds it, zeroed, and sets the two functions. */
struct pools {
    /* Returns the call's err, and sets its reason. It ends soon once `stopped` is set. */
    int (*run)(struct pools *pools, enum pools_call kind, struct store_call *call);
    void (*free)(struct pools *pools); /* after the last call */
    atomic_bool stopped;
    _Atomic int64_t ahead_ms; /* of the store's clock, once it has refused ours */
    struct work_queue *threads[POOLS];
};

void pools_start(struct pools *pools, struct store_host *out);
