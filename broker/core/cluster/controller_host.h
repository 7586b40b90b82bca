/*
 * Runs the active controller on this node. The decisions are in coord/controller/controller.h. This
 * module adds the lock and the timer, submits the controller's commands to the quorum, and probes
 * brokers whose connection broke.
 */
#pragma once

#include "broker/core/cluster/peers.h"
#include "broker/core/config/config.h"
#include "coord/quorum/quorum.h"

struct controller_host;
struct broker_hello_request;
struct broker_hello_response;

struct controller_host_parts {
    const struct config *config;
    struct quorum *quorum;
    struct peers *peers;
    struct troubles *troubles;
    struct net_thread *thread; /* for the controller's timer and probes */
};

struct controller_host *controller_host_start(const struct controller_host_parts *parts);
void controller_host_stop(struct controller_host *h); /* `h` may be NULL */

/* Call it when the status of the quorum has changed. Any thread. */
void controller_host_status_changed(struct controller_host *h);

/* Stands for the connection when a node sends a hello to itself. */
constexpr uint64_t CONTROLLER_OWN_CONNECTION = UINT64_MAX;

/* Answers a broker's hello. Runs on any NET thread. The answer has ERR_NOT_CONTROLLER if this node
 * is not the active controller. */
void controller_host_answer(struct controller_host *h, const struct broker_hello_request *in,
                            uint64_t connection, struct arena *arena,
                            struct broker_hello_response *out);
/* Call it when the connection on which hellos came is closed. Any NET thread. */
void controller_host_connection_lost(struct controller_host *h, uint64_t connection);
