/* Keeps the partitions of __consumer_offsets that this node leads equal to the metadata. Its thread
 * starts when the topic exists. */
#pragma once

#include "broker/self.h"
#include "coord/quorum/quorum.h"
#include "replication/replicas.h"

struct publisher;

struct publisher *publisher_new(struct self *self, struct quorum *quorum,
                                struct replicas *replicas);
/* Call it when publisher_applied() is not called any more. */
void publisher_stop(struct publisher *p);
void publisher_free(struct publisher *p);

/* This node's replicas have the roles of this image. One thread at a time. */
void publisher_applied(struct publisher *p, const struct image *img);
/* The callback quorum_callbacks.groups_changed. It waits for nothing. */
void publisher_groups_changed(struct publisher *p, const struct slice *ids, size_t count);
