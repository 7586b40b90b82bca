/*
 * The figures of share-partitions from all their leaders. A census has one row for each
 * share-partition of the wanted groups, in the image's order. A row stays `loaded == false` until
 * its leader has reported it.
 */
#pragma once

#include "broker/core/requests/request.h"

struct census;
struct peers;
struct shares;

/* Everything is in the arena. The image must outlive it, and may be NULL. */
struct census *census_new(struct arena *arena, const struct image *img);
/* Adds the rows of a group; with a null slice, those of all groups. */
void census_want(struct census *c, struct slice group);

/* The question for other brokers, and their answers. */
const struct queue_figures_request *census_question(const struct census *c);
void census_take(struct census *c, const struct queue_figures_response *answer);
/* What this node answers. Any thread. */
struct queue_figures_response census_own(struct shares *s, const struct queue_figures_request *in,
                                         struct arena *arena);

/* Asks all brokers, and waits a moment for state that is being loaded. Then calls `ready`, with the
 * census in req->state. */
void census_gather(struct census *c, struct request *req, struct shares *s, struct peers *peers,
                   void (*ready)(struct request *req)) ON(NET);

/* The rows of a group that was wanted. A null slice gives all rows, if all were wanted. */
const struct queue_row *census_of(const struct census *c, struct slice group, int *count);
/* NULL: there is no such share-partition. */
const struct queue_row *census_find(const struct census *c, struct slice group,
                                    struct uuid topic_id, int32_t partition);

/* A reason may name the topic for dead letters, which is a setting of the group. This returns the
 * row for a client that may not see those. */
struct queue_row census_without_settings(struct queue_row row);
