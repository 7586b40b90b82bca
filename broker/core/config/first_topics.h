/*
 * The topics that a cluster begins with (`create.topics`). broker/core/cluster/first_topics.h
 * creates them.
 */
#pragma once

#include <stdint.h>

#include "proto/base/check.h"
#include "proto/base/slice.h"

struct first_topic {
    struct slice name;
    int32_t partitions;         /* -1: num.partitions */
    int16_t replication_factor; /* -1: default.replication.factor */
    struct slice policy;        /* cleanup.policy; null: the default */
};

/* The cluster-wide setting with the names of the topics that were created. They are not created
 * again after somebody deleted them. */
#define FIRST_TOPICS_MADE SLICE("create.topics.made")

/* Reads the next NAME:PARTITIONS:REPLICAS:POLICY and takes it off the list. All but the name may be
 * left out. Returns 1, 0 at the end, or -EINVAL. */
[[nodiscard]] int first_topic_next(struct slice *list, struct first_topic *out);
