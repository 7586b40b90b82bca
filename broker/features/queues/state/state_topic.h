/*
 * The internal topic whose partitions are the state partitions of share-partitions, as the metadata
 * has it. Pure.
 *
 * It is created by the first claim. It gets about one partition for each broker, and up to three
 * replicas, as the cluster grows.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/buffer.h"

/* Returns NULL until it is created. */
const struct image_topic *state_topic_find(const struct image *img);

/* The state partition for a new share-partition on this partition: if possible one that the same
 * broker leads. It need not exist yet. */
int32_t state_partition_choose(const struct image *img, const struct image_topic *topic,
                               int32_t partition);

/* Encodes the command that creates the topic, or adds partitions to it, so that `state_partition`
 * exists. `id` is random. Returns false if no broker can take a replica. */
bool state_topic_extend(const struct image *img, int32_t state_partition, struct uuid id,
                        struct buffer *command);
