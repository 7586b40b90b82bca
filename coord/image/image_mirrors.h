/*
 * Mirrors in an image. A mirror copies topics of another cluster, its source, with their offsets.
 * A mirror is a resource with settings (image_resources.h). Each of its topics has a state:
 *
 *   FOLLOWING <--> PAUSED, STOPPED          FOLLOWING --> CLOSING --> PROMOTED
 *   any of these --> PROMOTED (failover)    PROMOTED, or no mirror --> SEALED --> FOLLOWING
 *
 * The logs keep the source's leader epochs. So a partition's epoch here is always above every epoch
 * in its log, and a promotion raises it far above any that the source may still use.
 */
#pragma once

#include "coord/image/image_resources.h"

/* Settings of a mirror that the copy of records reads. There may be others. */
#define MIRROR_SOURCE      "source"            /* host:port,host:port */
#define MIRROR_CLUSTER_ID  "source.cluster.id" /* every mirror has it */
#define MIRROR_IS_PAUSED   "paused"            /* "true": no topic is copied */
#define MIRROR_RATE        "bytes.per.second"  /* on each node; absent: no limit */
#define MIRROR_CONSISTENT  "consistent"  /* "true": the mirror keeps a point (failover_points.h) */
#define MIRROR_KEEP_LONGER "keep.longer" /* "true": the source's log start is not taken over */
/* image_tier_generation() of a source that is Millrace. With another one it was restored. */
#define MIRROR_GENERATION "source.generation"

#define MIRROR_EXCEPT "except" /* a regular expression of topics that are not copied */
#define MIRROR_ACCEPT "accept" /* differences that hold nothing up (coord/compare/compare.h) */

/* Beginnings of the topics with which providers run a cluster. A mirror copies one only if its
 * pattern has the whole name. */
#define MIRROR_PROVIDERS_TOPICS                                                                    \
    "__remote_log_metadata,__amazon_msk_canary,__strimzi_canary,strimzi.cruisecontrol.,"           \
    "__CruiseControlMetrics,__KafkaCruiseControl,__confluent.support.,_confluent-metrics,"         \
    "_confluent-telemetry-,_confluent-link-,_confluent-tier-,_confluent_balancer_,_redpanda,"      \
    "__redpanda"

constexpr int MIRROR_NAME_MAX = 100;
constexpr int MIRROR_REASON_MAX = 400;

constexpr int MIRROR_EPOCHS_AHEAD = 1000;      /* above the source's leader epoch */
constexpr int MIRROR_EPOCHS_PROMOTED = 100000; /* what a promotion adds */
/* The highest leader epoch of a source. The rest is for promotions and elections here. */
constexpr int32_t MIRROR_SOURCE_EPOCH_MAX = INT32_MAX - 100 * MIRROR_EPOCHS_PROMOTED;

/* Each cluster with a mirror takes its producer ids from a range of its own. */
constexpr int PRODUCER_RANGE_BITS = 40;
constexpr int PRODUCER_RANGES = 8191; /* ids stay below 2^53, which JSON can carry */

/* The numbers are part of the metadata log. */
enum mirror_state {
    MIRROR_NONE = 0, /* only in commands: a topic that no mirror has touched */
    MIRROR_FOLLOWING = 1,
    MIRROR_PAUSED = 2,
    MIRROR_STOPPED = 3,  /* it cannot follow, for `reason` */
    MIRROR_CLOSING = 4,  /* it still follows; producers are told to try again */
    MIRROR_PROMOTED = 5, /* an ordinary topic again */
    MIRROR_SEALED = 6,   /* it will follow; only transactions that have begun may still write */
    MIRROR_STATES
};
#define MIRROR_BIT(state) (1 << (state))

struct mirror_partition {
    /* The mirror end: where the source's records end, and the leader epoch of the last one. -1: not
     * known yet. own_epoch is the first leader epoch after them, 0: there is none. A topic that
     * follows again after a failover has the three numbers of its new source. One that
     * follows again without `cuts` has gone back: its own epochs are own_epoch to end_epoch.
     * Without an own epoch, the end is 0 once a leader has seen that the source had no record. */
    int64_t end_offset;
    int32_t end_epoch;
    int32_t own_epoch;
    bool cuts; /* a log without an epoch from own_epoch on is cut at the mirror end */
    /* The newest records that were not copied, because the source had deleted them, or the copy was
     * told to begin after them. 0 and 0: none. */
    int64_t lost_offset, lost_end_offset;
    int64_t held_offset; /* retention and compaction stop here; -1: nowhere */
    /* With `cuts`: producers whose transaction is open at the cut and committed, 8 bytes each. */
    struct slice commits;
};

struct topic_mirror {
    struct slice name;     /* of the mirror; "": that was deleted after the promotion */
    struct uuid source_id; /* the topic's id at the source; zero: it has none */
    int8_t state;          /* enum mirror_state */
    struct slice reason;   /* why it is in this state; may be "" */
    int64_t changed_ms;    /* when it got this state */
    int64_t attempt;       /* names one promotion */
    int64_t limit_ms;      /* for whoever drives that promotion */
    struct mirror_partition *partitions; /* use topic_mirror_partition() */
    int32_t partitions_count;
};

/* NULL if there is no such mirror. */
const struct image_resource *image_find_mirror(const struct image *img, struct slice name);
/* All mirrors, by name. The array is NULL if there is none. */
const struct image_resource *image_mirrors(const struct image *img, int *count);
/* A null slice if the mirror lacks this setting. */
struct slice mirror_setting(const struct image_resource *mirror, const char *key);

enum mirror_state topic_mirror_state(const struct image_topic *topic); /* `topic` may be NULL */
/* Whether only the source's records get into the topic: FOLLOWING, PAUSED, STOPPED or CLOSING. */
bool topic_is_mirrored(const struct image_topic *topic);
/* Also for a topic without a mirror, and for a partition that was added after the promotion. */
struct mirror_partition topic_mirror_partition(const struct image_topic *topic, int32_t index);
/* Whether what a promoted topic wrote itself can be replaced by its source's copy of that. */
bool topic_can_return(const struct image_topic *topic);
const char *mirror_state_name(enum mirror_state state); /* "following", ... */

/* For the state machine. The copy has `partitions` partitions at least. NULL stays NULL. */
struct topic_mirror *topic_mirror_copy(const struct topic_mirror *m, int32_t partitions);
void topic_mirror_free(struct topic_mirror *m);
