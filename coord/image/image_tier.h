/*
 * What the metadata knows of tiered storage: the head of each tiered partition, and which store the
 * cluster uses. The list of a partition's objects begins in its head and goes on in the store
 * (replication/tier/README.md).
 */
#pragma once

#include "coord/image/image.h"

#define TIER_ENABLE   SLICE("remote.storage.enable")
#define TIER_RESOURCE SLICE("cluster") /* the one RESOURCE_TIER, with these settings: */
/* A list. Each broker that finds it empty adds the id that it has written into its store. The first
 * one counts. A store without that id is not this cluster's. */
#define TIER_STORES "stores"
/* Grows with each restore. It is part of the key of each object. Not set: 0. */
#define TIER_GENERATION "generation"
/* If it is set, this cluster neither writes to the store nor deletes there. */
#define TIER_READ_ONLY "read.only"
/* Followed by a node's id: see struct tier_count. */
#define TIER_COUNT "count."
/* When the newest restore point was taken, by the clock of its broker. Only people read it. */
#define TIER_POINT_MS "restore.point.ms"

/* Immutable and counted. The store has the records [start_offset, end_offset). */
struct image_tier {
    atomic_int refs;
    int64_t version;      /* grows with each change */
    int64_t life;         /* the version at which the topic's tier was last switched off */
    int64_t start_offset; /* records below it are deleted, here and on the brokers */
    int64_t end_offset;
    int32_t last_epoch;     /* leader epoch of the record before end_offset; -1: not known */
    int64_t bytes, objects; /* at the last commit of an index */
    struct slice index;     /* only replication/tier reads it; may be empty */
};

/* Returns a deep copy with one reference. */
struct image_tier *image_tier_copy(const struct image_tier *tier);
struct image_tier *image_tier_ref(struct image_tier *tier); /* NULL stays NULL */
void image_tier_unref(struct image_tier *tier);
bool image_tier_has_records(const struct image_tier *tier); /* it may be NULL */

/* The id of the cluster's store; null until a broker has reached one. */
struct slice image_tier_store(const struct image *img);
int64_t image_tier_generation(const struct image *img);
int64_t image_tier_point_ms(const struct image *img); /* 0: there is none */
int64_t image_tier_count(const struct image *img, int32_t node_id);
bool image_tier_is_read_only(const struct image *img);
/* Whether the topic asks for the tier, and the cluster has a store. */
bool image_topic_is_tiered(const struct image *img, const struct image_topic *topic);
