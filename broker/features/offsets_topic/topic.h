/* The topic __consumer_offsets, as the metadata has it. Pure. */
#pragma once

#include "coord/image/topic_name.h"
#include "coord/metadata/command.h"
#include "proto/base/arena.h"

/* Whether a new topic of this name would be filled. */
bool offsets_topic_is_meant(struct slice name);
/* Marks the id of the new topic, and adds the settings that its creator has not chosen. */
void offsets_topic_prepare(struct create_topic *c, struct arena *arena);
/* How many replicas it gets when it is created automatically. */
int16_t offsets_topic_replicas(const struct image *img);
/* The partition that Kafka would choose for the group. */
int32_t offsets_topic_partition(struct slice group, int32_t partitions);
