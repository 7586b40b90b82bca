/*
 * Lets requests wait through a passing state, in which a client would take the answer for final.
 *
 * While the cluster starts (broker/core/cluster/gathering.h), all requests of clients wait. Those
 * of a connection stay in their order. Exempt are logins, requests for a replica, whose refusals
 * make clients look again, and whatever an operator needs to see why a start takes long.
 *
 * A node that does not know whether other brokers serve holds a client for GATHERING_HOLD_MS only.
 * Then it closes the connection, so that the client tries its next address.
 *
 * A broker that is short of processor time may lose its lease for a moment (self.h). It must not
 * answer for its groups meanwhile. After a refusal, most clients look for the coordinator and ask
 * again. Some give up, for example librdkafka with DeleteGroups. So such requests wait until the
 * broker has its lease again, or has lost it for good.
 */
#pragma once

#include "broker/core/requests/request.h"

/* Runs the request's handler, now or later. */
void request_gate_pass(struct request *req) ON(NET);

/* For a handler that creates a topic. Returns true if the cluster has only just started, and lacks
 * a broker for so many replicas that is likely to come. */
bool request_gate_awaits_brokers(const struct request *req, int replicas);
/* See gathering_expected(). */
int request_gate_brokers_expected(const struct request *req);
