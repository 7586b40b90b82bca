/*
 * Serves StoreShares: it runs the homes that this node leads, and appends dead letters.
 *
 * A home's log is read on a BACKGROUND thread when this node becomes its leader. All else runs on
 * the one NET thread of queue_states.h.
 */
#pragma once

#include "broker/features/queues/state/queue_states.h"
#include "proto/messages.h"

struct home_host;

/* `parts` must outlive the host. */
struct home_host *home_host_new(const struct homes_parts *parts, struct net_thread *thread);
/* Ends all waits. Later calls are refused. */
void home_host_stop(struct home_host *host) ON(NET);
void home_host_free(struct home_host *host);

/* Loads and drops homes, and forgets the states that have no row in the image. */
void home_host_applied(struct home_host *host, struct image *img) ON(NET);

/* All that a call points to must stay until done(). It comes on the host's thread, and never before
 * home_host_serve() has returned. */
struct home_call {
    const struct store_shares_request *in;
    struct store_shares_response *out;
    struct arena *arena; /* for `out` */
    void (*done)(void *arg);
    void *arg;
};
/* Any thread. */
void home_host_serve(struct home_host *host, const struct home_call *call);
