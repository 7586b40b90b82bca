/*
 * Deleted topics that can still come back. Such a topic is not among the image's topics, so nothing
 * serves, moves or changes it. It comes back with its id, which also names its objects in the store
 * and the state of its queues.
 *
 *   topic --DELETE_AND_KEEP--> deleted --PURGE_TOPIC--> a row in `removals`
 *         <--UNDELETE_TOPIC---
 */
#pragma once

#include "coord/image/acl.h"
#include "coord/image/image_shares.h"
#include "proto/base/arena.h"
#include "proto/missed_marker.h"

struct deleted_topic {
    struct uuid id;
    struct slice name;
    int64_t deleted_index; /* in the metadata log; it tells two deletions of one topic apart */
    int64_t deleted_ms, until_ms;
    bool tiered;
    struct slice value; /* an encoded struct deleted_content */
};

struct deleted_content {
    /* No partition has a leader, and all members are unsure. So the logs decide who leads again. */
    struct image_topic topic;
    struct acl *acls; /* those that applied to it */
    int acls_count;
};

/* A topic that has come back. */
struct undeleted_topic {
    struct uuid id;
    int64_t renamed_index; /* when it last got another name; 0: never */
};

const struct deleted_topic *image_deleted_topics(const struct image *img, int *count);
const struct deleted_topic *image_find_deleted(const struct image *img, struct uuid id);
const struct undeleted_topic *image_find_undeleted(const struct image *img, struct uuid id);
/* Whether a topic has this id, or a deleted one that is kept. */
bool image_keeps_topic(const struct image *img, struct uuid id);
const struct image_share *image_find_deleted_share(const struct image *img, struct slice group,
                                                   struct uuid topic_id, int32_t partition);
const struct missed_marker *image_missed_markers(const struct image *img, struct uuid topic_id,
                                                 int32_t partition, int *count);
/* Copies the ACLs that apply to a topic of this name. Their texts belong to the image. */
struct acl *image_acls_of_topic(const struct image *img, struct slice name, struct arena *arena,
                                int *count);

struct slice deleted_content_encode(const struct image *img, const struct image_topic *topic,
                                    struct arena *arena);
/* The result points into the arena and into the row. */
struct deleted_content *deleted_content_decode(const struct deleted_topic *row,
                                               struct arena *arena);
