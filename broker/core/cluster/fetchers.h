/*
 * Replication from the leaders. For every broker that leads a partition which this node follows,
 * there are up to num.replica.fetchers lanes. Each has a connection, a fetch session, a network
 * thread, and a part of the partitions. replication/partition/fetcher.h makes their decisions.
 *
 * A record waits for all that was sent before it on its connection. So each lane has a siding: a
 * second connection, for partitions that copy a backlog. They return when they are in the ISR.
 */
#pragma once

#include "broker/core/cluster/peers.h"
#include "broker/core/cluster/replica_throttle.h"
#include "broker/core/cluster/suspects.h"
#include "broker/self.h"
#include "replication/replicas/replicas.h"

struct fetchers;

struct fetchers_parts {
    const struct config *config;
    struct self *self;
    struct net *net;
    struct peers *peers;
    struct replicas *replicas;
    struct replica_throttle *throttle;
    struct suspects *suspects;
};

struct fetchers *fetchers_start(const struct fetchers_parts *parts);
void fetchers_stop(struct fetchers *fs); /* `fs` may be NULL */

/* These two run on the BACKGROUND thread of the wiring, after the replicas have taken their roles.
 * The first notes the leaders of a topic; `before` is NULL for a new one, `topic` for a deleted
 * one. The second passes on what was noted, and the brokers' addresses. */
void fetchers_note_topic(struct fetchers *fs, const struct image_topic *before,
                         const struct image_topic *topic);
void fetchers_update(struct fetchers *fs, struct image *img);
/* Callbacks for replicas_callbacks. Any thread. */
void fetchers_flushed(struct fetchers *fs, int32_t leader, struct uuid topic_id, int32_t partition);
void fetchers_repair(struct fetchers *fs, struct uuid topic_id, int32_t partition, int32_t leader,
                     int64_t offset);
