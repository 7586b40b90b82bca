/*
 * Limits how fast replicas that are not in sync may copy, so that clients are not slowed down.
 * There are two kinds of limits:
 *
 *   set by hand (KIP-73): the leader. and follower.replication.throttled.rate of a broker, for the
 *     replicas in leader. and follower.replication.throttled.replicas of a topic
 *   automatic: replicas that move to this node copy at replica.move.bytes.per.second. While none of
 *     them gets in sync, this rate is doubled again and again, because a partition may grow faster
 *
 * In-sync replicas are never limited. Any thread.
 */
#pragma once

#include "broker/core/config/config.h"
#include "coord/image/image.h"

struct replica_throttle;

/* `config` is the node's, and must outlive the throttle. */
struct replica_throttle *replica_throttle_new(const struct config *config);
void replica_throttle_free(struct replica_throttle *t);
/* Applies a new image's limits and moves. */
void replica_throttle_published(struct replica_throttle *t, struct image *img);
/* This node has become slow, and copying may be the cause. So all copying from and to it pauses,
 * except for partitions that take no writes without it. */
void replica_throttle_pause(struct replica_throttle *t, bool paused);

/* For a follower. The first function returns true if this partition must wait before it is fetched
 * again, and tells whether it has a limit at all, and how often that was doubled. The second one
 * counts the bytes that were fetched. */
bool replica_throttle_follower_waits(struct replica_throttle *t, struct uuid topic_id,
                                     int32_t partition, bool *limited, int *doublings);
void replica_throttle_follower_got(struct replica_throttle *t, struct uuid topic_id,
                                   int32_t partition, size_t bytes);

/* The same for the leader, for what another broker fetches from it. */
bool replica_throttle_leader_waits(struct replica_throttle *t, const struct image *img,
                                   const struct image_topic *topic, int32_t partition,
                                   int32_t replica);
void replica_throttle_leader_sent(struct replica_throttle *t, const struct image *img,
                                  const struct image_topic *topic, int32_t partition,
                                  int32_t replica, size_t bytes);
