/*
 * Pings all other active brokers on the listener from which followers fetch. Fetches alone would
 * not do: nobody fetches from a broker that has lost its leaderships. All of it runs on one thread.
 */
#pragma once

#include "broker/core/cluster/peers.h"
#include "broker/self.h"
#include "proto/messages.h"

struct pings;

struct pings_parts {
    const struct self *self;
    const struct peers *peers;
    struct quorum *quorum;
    struct net_thread *thread;
    int64_t stall_ms; /* health_stall_ms() */
};

struct pings *pings_start(const struct pings_parts *parts) ON(NET);
void pings_stop(struct pings *p) ON(NET);
/* Sends the pings that are due. Call it with each hello once the node has an image, which saves an
 * idle node a timer. */
void pings_turn(struct pings *p, const struct image *img, bool often) ON(NET);
/* Whether half of the peers or more have ended or stand still. Those behind a cut may serve. */
bool pings_most_are_down(struct pings *p) ON(NET);
/* Adds the links that are silent or lose packets. */
void pings_report(const struct pings *p, struct arena *arena, struct broker_hello_request *in)
    ON(NET);
