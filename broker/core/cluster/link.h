/*
 * This node's connection to the active controller. It carries the hellos, which are registration
 * and heartbeat in one, and the batches of metadata commands that the quorum forwards to the
 * controller.
 *
 * All of this runs on network thread 0. The QUORUM thread passes status changes and batches to that
 * thread.
 */
#pragma once

#include "broker/core/cluster/controller_host.h"
#include "broker/core/cluster/wiring.h"

struct link;
struct replica_throttle;
struct tls;

struct link_parts {
    const struct config *config;
    struct self *self;
    struct quorum *quorum;
    struct replicas *replicas;
    struct replica_throttle *throttle;
    struct wiring *wiring;
    struct controller_host *controller; /* for the time when this node is the controller */
    struct peers *peers;
    void (*disconnect)(void *arg); /* ends the connections of clients */
    void *arg;
    struct net *net;
    struct net_thread *thread;
    struct tls *tls; /* of CONTROLLER ports; NULL: they are plain */
    /* The addresses of this broker that the cluster is told. An empty host or a wildcard stands for
     * the machine's name. Without any, this node is no broker and says no hellos. */
    struct listener_address listeners[LISTENERS_MAX];
    int listeners_count;
};

struct link *link_start(const struct link_parts *parts);
void link_stop(struct link *l); /* `l` may be NULL */

/* Callbacks for quorum_callbacks. Any thread. */
void link_status_changed(struct link *l);
void link_forward(struct link *l, int64_t sequence, struct slice batch);

/* Asks for a controlled shutdown. Returns true once the controller has agreed. Returns false if
 * timeout_ms passed, or if no controller answered for a while. It must not be called on a NET
 * thread. */
[[nodiscard]] bool link_controlled_shutdown(struct link *l, int64_t timeout_ms);
