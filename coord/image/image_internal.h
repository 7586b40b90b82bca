/*
 * Building the next image from the last one. Only the state machine (metadata*.c) does this.
 *
 * An image with one reference (refs == 1) has no readers, so it is changed in place. An image with
 * more references is copied first; image_copy() copies pointers only. The same rule holds for
 * topics and brokers: image_edit_*() returns one that belongs to this image alone. So an edit costs
 * only what it changes, and readers never see a change.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/ids.h"

/* An empty image with one reference: no brokers, no topics, and no slot has a coordinator. */
struct image *image_new(void);
/* Shares topics and brokers with img. */
struct image *image_copy(const struct image *img);
/* Takes the reference to img. Returns img itself when that was the only reference, else a copy. */
struct image *image_own(struct image *img);

/* Deep copies with refs == 1. The copy owns its names and arrays. */
struct image_broker *image_broker_copy(const struct image_broker *b);
struct image_topic *image_topic_copy(const struct image_topic *topic);
/* The partitions are zeroed. The caller must call image_partition_init() for each. */
struct image_topic *image_topic_new(struct slice name, struct uuid id, int32_t partitions_count);
void image_topic_unref(struct image_topic *topic);
void image_broker_unref(struct image_broker *b);

/* Allocates room for as many ISR and ELR members as there are replicas. Both lists are empty, the
 * leader is -1 and the epochs are 0. */
void image_partition_init(struct image_partition *p, const int32_t *replicas, int count);
/* Gives a partition other replicas. All lists keep what is about those that are still
 * replicas. The lists of a move are emptied. */
void image_partition_assign(struct image_partition *p, const int32_t *replicas, int count);
/* Adds a copy of the report. The partition has none of that replica yet. */
void image_partition_add_report(struct image_partition *p, const struct log_report *report);
/* Removes the report of one replica, or with -1 all of them. */
void image_partition_drop_reports(struct image_partition *p, int32_t node_id);
/* Grows the topic to `count` partitions. The new ones are zeroed. */
void image_topic_grow(struct image_topic *topic, int32_t count);

/* The position of `name` in img->topics, or the position to insert it at. */
int32_t image_topic_position(const struct image *img, struct slice name);

/* These need an image with refs == 1. The put functions take the reference, and replace the broker
 * or topic that has the same id. */
void image_put_broker(struct image *img, struct image_broker *b);
void image_remove_broker(struct image *img, int32_t node_id);
void image_put_topic(struct image *img, struct image_topic *topic);
void image_remove_topic(struct image *img, struct uuid id);
/* The topic or broker must exist. The result is valid until the same topic or broker changes
 * again. */
struct image_topic *image_edit_topic(struct image *img, struct uuid id);
struct image_broker *image_edit_broker(struct image *img, int32_t node_id);

/* Sorted lists of settings. Names and values are copied. A null value removes the setting. */
void configs_put(struct image_config **configs, int *count, struct slice name, struct slice value);
void configs_free(struct image_config *configs, int count);
struct image_config *configs_copy(const struct image_config *configs, int count);
struct slice configs_find(const struct image_config *configs, int count, struct slice name);

/* slice_dup() returns an owned copy of the bytes; null stays null. slice_free() frees it. */
struct slice slice_dup(struct slice s);
void slice_free(struct slice s);

/* True for a broker that is neither fenced nor shutting down. Such a broker may lead, join an ISR
 * and coordinate. */
bool image_broker_active(const struct image *img, int32_t node_id);
/* True when the broker is active and the replica is not known to be offline. */
bool image_replica_able(const struct image *img, const struct image_partition *p, int32_t node_id);
