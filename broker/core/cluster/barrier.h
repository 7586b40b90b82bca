/*
 * Read your writes: after a change of the metadata, the answer goes out only when every live broker
 * has applied the change. So the client's next request sees it, whichever broker it is sent to.
 */
#pragma once

#include "broker/core/cluster/peers.h"

struct quorum;
struct wiring;

struct barrier {
    int32_t node_id;
    struct quorum *quorum;
    struct wiring *wiring;
    struct peers *peers;
};

/* Calls done(arg) on this thread, after the return, once all unfenced brokers, this one included,
 * have applied this node's newest image, and their partitions have the roles of that image. The
 * wait for a broker that does not answer is limited. */
void barrier_wait(const struct barrier *b, struct net_thread *thread, void (*done)(void *arg),
                  void *arg) ON(NET);
