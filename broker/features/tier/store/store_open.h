/* The store that remote.storage.url names. */
#pragma once

#include "broker/core/config/config.h"
#include "replication/tier/store.h"

struct store_host {
    struct store store;
    /* Both get store.arg. After stop(), calls end soon, with -ECANCELED; later ones, too. free()
     * waits for all of them. No call begins after it. */
    void (*stop)(void *arg);
    void (*free)(void *arg);
    /* How far the store's clock is ahead, if it has refused this node's time; else 0. */
    int64_t (*ahead_ms)(void *arg);
};

/* Whether the settings switch the tier on. */
bool store_is_wanted(const struct config *c);
/* Does not wait for the store, so one that is down keeps no node from starting. Returns 0, or
 * -errno after logging which setting is wrong. */
[[nodiscard]] int store_open(const struct config *c, struct store_host *out);

/* Begins the calls with one of the store's four functions, and waits until all have ended. It sets
 * their done() and arg. */
void store_await(const struct store *store, void (*begin)(void *arg, struct store_call *call),
                 struct store_call *calls, int count);
