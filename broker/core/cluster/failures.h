/*
 * Reports to the controller that a replica of this node has failed, or works again after a failure.
 * A report is needed only if the metadata does not have the fact yet (offline_news()).
 *
 * For each replica one report is under way at a time. A refused report is not repeated before the
 * metadata changes. If a replica fails and returns again and again, its reports become less
 * frequent. All of this runs on the wiring's thread.
 */
#pragma once

#include "coord/image/image.h"

struct inbox;
struct quorum;
struct replicas;
struct failures;

struct failures_parts {
    int32_t node_id;
    struct quorum *quorum;
    struct replicas *replicas;
    struct inbox *inbox; /* read by the wiring's thread; it must be closed before failures_free() */
    int64_t timeout_ms;  /* of a report */
};

struct failures *failures_new(const struct failures_parts *parts);
void failures_free(struct failures *f);

/* Compares this node's replica with what the image says about it, and reports a difference. */
void failures_look(struct failures *f, const struct image *img, const struct image_topic *topic,
                   int32_t index);
/* Reports a replica that is damaged but can still serve. The controller then takes it out of the
 * ISR. The replica's scrubber repeats the report. */
void failures_damaged(struct failures *f, const struct image *img, struct uuid topic_id,
                      int32_t index);
/* Sends the reports that are due to be repeated. */
void failures_turn(struct failures *f, const struct image *img);
/* Whether the report of a failed replica waits for its answer. */
bool failures_under_way(const struct failures *f);
/* Returns the milliseconds until failures_turn() has something to do, -1: nothing. */
int failures_wait_ms(const struct failures *f);
