/*
 * Assigns partitions to the members of a group of the consumer protocol (KIP-848). Pure.
 *
 *   uniform  all members get equal numbers of partitions. Members keep what they have where
 *            possible. Other partitions go to members in the rack of a replica, if there are any
 *   range    each topic is cut into ranges, in the order of the members. Topics with equal numbers
 *            of partitions and equal subscribers are cut alike
 *
 * The result depends on the input only. So every coordinator assigns a group in the same way.
 */
#pragma once

#include "coord/image/image.h"
#include "coord/metadata/partition_set.h"
#include "proto/base/arena.h"

struct assignor_member {
    struct slice id;
    struct slice instance_id; /* null: a dynamic member */
    struct slice rack;        /* null: none */
    int32_t *topics;          /* numbers of the topics that it subscribes to, ascending */
    int32_t topics_count;
    struct partition_set now; /* its target assignment until now */
    struct partition_set out; /* the result: its new target assignment, sorted */
};

struct assignor_group {
    const struct image *img;           /* for racks */
    const struct image_topic **topics; /* sorted by id, without duplicates */
    int32_t topics_count;
    struct assignor_member *members; /* sorted by id */
    int32_t members_count;
};

typedef void assignor(struct assignor_group *g);

/* NULL when there is no assignor with this name. */
assignor *assignor_find(struct slice name);

void assign_uniform(struct assignor_group *g);
void assign_range(struct assignor_group *g);
