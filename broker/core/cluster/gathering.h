/*
 * While a cluster starts, its metadata is true only for a moment: brokers are missing, and so are
 * leaders and the topics of `create.topics`. Clients would take many answers from it for final. So
 * a node that starts lets their requests wait until the brokers have gathered (request_gate.h).
 *
 *   no broker serves -> some do, and others are awaited -> the node has started
 *   without a limit     for GATHERING_MS at most
 *
 * Beside a cluster that serves, only brokers that are starting are awaited. All functions are pure.
 */
#pragma once

#include "broker/core/config/config.h"
#include "broker/self.h"
#include "coord/image/image.h"

struct quorum_status;

/* Brokers that start together are rarely further apart. A broker that never comes costs the clients
 * this time. */
constexpr int GATHERING_MS = 3000;

constexpr int GATHERING_HOLD_MS = 4000; /* see gathering_holds_clients() */

/* So long after its start, a node does not refuse a topic for lack of expected brokers. Together
 * with GATHERING_MS it is below the 30 s after which clients give a request up. */
constexpr int GATHERING_LATE_MS = 20000;

/* Without a default.replication.factor, a topic gets a replica on each broker, up to this many. */
constexpr int GATHERING_REPLICAS = 3;

/* The number of brokers that take new replicas. One that is down counts, but not one that is
 * cordoned or drained. */
int gathering_takers(const struct image *img);
/* The replicas of a new topic that names no number, in a cluster of so many brokers. */
int16_t gathering_replicas(const struct config *c, int brokers_count);
/* The same without the setting. */
int16_t gathering_unset_replicas(int brokers_count);
/* How many replicas of such a topic must be in sync, if no setting says so. */
int gathering_minimum(const struct image *img);

/* The number of brokers that the voters and the settings suggest. */
int gathering_expected(const struct config *c, int voters_count);

/* The number of brokers that a new cluster waits for, if only for GATHERING_MS. Nodes that only
 * vote say nothing about their brokers, and the first topics should not lack replicas. */
int gathering_awaited(const struct config *c, int voters_count);

/* How far the cluster is. `img` has the registration of this process, or is NULL. */
enum cluster_start gathering_judge(const struct image *img, int expected);

/* Returns true if a topic with so many replicas needs a broker that is expected, and has not
 * registered yet. */
bool gathering_lacks(const struct image *img, int expected, int replicas);
/* For a node that has not reached its cluster. Returns true if no other broker can serve meanwhile:
 * it is the only voter, or a voter of a cluster that has not formed. Otherwise a client waits there
 * for GATHERING_HOLD_MS at most. */
bool gathering_holds_clients(const struct config *c, const struct quorum_status *status);
