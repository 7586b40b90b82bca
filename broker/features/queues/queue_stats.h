/*
 * The figures of share-partitions from all their leaders. They have one row for each
 * share-partition of the wanted groups, in the image's order. A row stays `loaded == false` until
 * its leader has reported it.
 */
#pragma once

#include "broker/core/requests/request.h"

struct queue_stats;
struct queues;

/* Everything is in the arena. The image must outlive it, and may be NULL. */
struct queue_stats *queue_stats_new(struct arena *arena, const struct image *img);
/* Adds the rows of a group; with a null slice, those of all groups. */
void queue_stats_want(struct queue_stats *c, struct slice group);

/* The question for other brokers, and their answers. */
const struct queue_figures_request *queue_stats_question(const struct queue_stats *c);
void queue_stats_take(struct queue_stats *c, const struct queue_figures_response *answer);
/* What this node answers. Any thread. */
struct queue_figures_response queue_stats_own(struct queues *s,
                                              const struct queue_figures_request *in,
                                              struct arena *arena);

/* Asks all brokers, and waits a moment for state that is being loaded. Then calls `ready`, with
 * req->state as it was. */
void queue_stats_gather(struct queue_stats *c, struct request *req,
                        void (*ready)(struct request *req)) ON(NET);

/* The rows of a group that was wanted. A null slice gives all rows, if all were wanted. */
const struct queue_row *queue_stats_of(const struct queue_stats *c, struct slice group, int *count);
/* NULL: there is no such share-partition. */
const struct queue_row *queue_stats_find(const struct queue_stats *c, struct slice group,
                                         struct uuid topic_id, int32_t partition);

/* A reason may name the topic for dead letters, which is a setting of the group. This returns the
 * row for a client that may not see those. */
struct queue_row queue_stats_without_settings(struct queue_row row);
