/*
 * The parts of one node. Only its start, the dispatcher and the handlers know this list. A part is
 * given what it uses when it is created, and tells the others something by callbacks (node.c).
 */
#pragma once

#include <stdatomic.h>

#include "broker/core/access/acl/permits.h"
#include "broker/core/cluster/barrier.h"
#include "broker/core/net/socket_buffers.h"
#include "broker/service.h"
#include "broker/subsystem.h"

struct node {
    const char *version;           /* constant; of this program. May be NULL */
    struct config config;          /* constant */
    struct access_settings access; /* constant */
    struct self self;
    const char *restore_from; /* for node_restore() only */
    struct net net;
    struct socket_buffers buffers; /* constant; of the listeners */
    struct service_watch watch;
    struct tls *tls;             /* for connections to other brokers; NULL: those are plain */
    struct relay *relay;         /* TLS of the CONTROLLER port; NULL: that is plain */
    struct server *server;       /* listeners and connections */
    struct quorum *quorum;       /* coord/ */
    struct replicas *replicas;   /* replication/ */
    char *quorum_dir;            /* constant once the QUORUM thread runs */
    char records_cluster_id[64]; /* the cluster id in the log folders at the start */
    _Atomic(struct replicas *) open_replicas; /* `replicas`, for QUORUM, once the logs are loaded */
    pthread_t loader;                         /* loads the logs, then ends */
    struct peers *peers;                      /* connections to other brokers */
    struct link *link;                        /* the connection to the active controller */
    struct fetchers *fetchers;                /* one client for each leader */
    struct wiring *wiring;           /* applies images to replicas, submits ISR proposals */
    struct work_queue *scans;        /* reads of whole tables */
    struct groups *groups;           /* the group coordinator */
    struct txns *txns;               /* the transaction coordinator */
    struct txn_batches *txn_batches; /* batches that wait for their transaction */
    struct producer_ids *producer_ids;
    struct fetch_sessions *fetch_sessions;
    struct suspects *suspects; /* brokers that have probably died */
    struct events *events;     /* what this node has seen happen */
    struct budget *memory;     /* client.memory.max.bytes */
    struct quotas *quotas;
    struct replica_throttle *replica_throttle;
    struct telemetry *telemetry;
    struct metrics *metrics;            /* counters */
    struct inspector *inspector;        /* answers the consoles of all nodes */
    struct web_port *web_port;          /* the HTTP port; NULL: none */
    struct barrier barrier;             /* waits until every broker has a change */
    struct controller_host *controller; /* runs the controller while this node leads the quorum */

    _Atomic int64_t purges_wait_until_ms; /* monotonic; a backup reads what they would delete */

    struct services services;
    struct subsystems subsystems; /* the features */

    _Atomic bool up;      /* all parts have started, and callbacks may use them */
    struct mutex telling; /* held while the parts are told of an image; it exists from `up` on */
};

/* Starts all parts in order. Clients are accepted once the controller has unfenced this broker, or
 * earlier if the logs take long to load (README.md). Returns 0, or -errno after logging the reason.
 * The configuration must have been checked. */
[[nodiscard]] int node_start(struct node *n);
/* Hands leaderships over, then flushes and closes everything. */
void node_stop(struct node *n);

/* Runs quorum_restore() with this configuration, instead of a start. */
[[nodiscard]] int node_restore(struct node *n, const char *file);
