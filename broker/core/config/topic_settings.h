/*
 * The current settings of a topic. Its own value wins, then this broker's dynamic setting, then the
 * cluster-wide default, then this node's configuration.
 */
#pragma once

#include "broker/core/config/config.h"
#include "coord/image/image.h"
#include "coord/image/topic_config.h"
#include "proto/validate.h"
#include "replication/partition/partition.h"

/* Gives this node's configuration to the functions of coord/image/topic_config.h. */
struct config_node topic_config_node(const struct config *c);

/* Looks up each setting by name and parses it. That is slow, so call it when a topic has changed,
 * not for each batch. `topic` may be NULL: the result is then for topics without their own
 * settings. */
void topic_partition_config(const struct config *c, const struct image *img,
                            const struct image_topic *topic, struct partition_config *out);
/* When the topic, or else the cluster, was restored (RETENTION_FROM_MS); 0: never. */
int64_t topic_retention_from_ms(const struct image *img, const struct image_topic *topic);
