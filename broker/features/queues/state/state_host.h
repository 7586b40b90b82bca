/*
 * Serves StoreShares: it runs the state partitions that this node leads, and appends dead letters.
 *
 * A state partition's log is read on a BACKGROUND thread when this node becomes its leader. All
 * else runs on the one NET thread of queue_states.h.
 */
#pragma once

#include "broker/subsystem.h"
#include "proto/messages.h"

struct state_host;

/* `parts` must outlive the host. */
struct state_host *state_host_new(const struct services *parts, struct net_thread *thread);
/* Ends all waits. Later calls are refused. */
void state_host_stop(struct state_host *host) ON(NET);
void state_host_free(struct state_host *host);

/* Loads and drops state partitions, and forgets the states that have no row in the image. */
void state_host_applied(struct state_host *host, struct image *img) ON(NET);

/* All that a call points to must stay until done(). It comes on the host's thread, and never before
 * state_host_serve() has returned. */
struct state_call {
    const struct store_shares_request *in;
    struct store_shares_response *out;
    struct arena *arena; /* for `out` */
    void (*done)(void *arg);
    void *arg;
};
/* Any thread. */
void state_host_serve(struct state_host *host, const struct state_call *call);
