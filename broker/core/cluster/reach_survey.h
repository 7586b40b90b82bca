/*
 * Finds out whether nodes reach each other now. Each node opens new connections to the others, as
 * it would after a failover. Two brokers need the listener between brokers. Two nodes need the
 * CONTROLLER port if one of them votes.
 *
 * The troubles of a node cannot replace this: they appear only after some seconds, and say nothing
 * about a link that was not used.
 */
#pragma once

#include "broker/core/cluster/peers.h"
#include "coord/controller/reach.h"

struct replicas;

struct reach_question {
    int32_t self;
    struct quorum *quorum; /* it must have an image */
    struct peers *peers;
    struct net_thread *thread; /* the current one */
    /* Called once on that thread, maybe at once. `r` is valid during the call. */
    void (*done)(void *arg, const struct reach *r);
    void *arg;
};

/* Tries the links from this node to these nodes. */
void reach_try(const struct reach_question *q, const int32_t *nodes, int count) ON(NET);
/* Lets all nodes that are up try their links to each other, and tell their backlogs. */
void reach_survey_all(const struct reach_question *q, struct replicas *own) ON(NET);
/* Asks only who is there: the nodes that should be up, and enough voters to know whether there is
 * a majority. */
void reach_roll_call(const struct reach_question *q) ON(NET);
/* Lets them try the links that reach_own_cut() needs for this node. */
void reach_survey_own(const struct reach_question *q) ON(NET);
