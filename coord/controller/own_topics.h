/* Gives the brokers' own topics more replicas as the cluster grows. Pure. */
#pragma once

#include "coord/image/image.h"
#include "proto/base/buffer.h"

constexpr int OWN_TOPIC_REPLICAS = 3;

/* Whether this broker takes a new replica now. */
bool own_topic_may_use(const struct image *img, const struct image_broker *b);
/* Adds the brokers that follow the one at `position`, other racks first. Returns the new count. */
int own_topic_fill(const struct image *img, int position, int32_t *replicas, int count);
/* Encodes the command that gives a partition more replicas. Returns false if it gets none. */
bool own_topic_replicate(const struct image *img, const struct image_topic *t, int32_t index,
                         struct buffer *command);
