/*
 * Produces stored batches to the source again, so that they get the offsets that they have here.
 *
 * Kafka numbers what it gets. So the batches of a partition are sent one after the other, and each
 * returned offset is checked. A marker cannot be produced. Instead each transaction becomes one at
 * Kafka, with a single partition, and is ended when its marker is due.
 */
#pragma once

#include "cli/mirror/cursor.h"

/* One partition on its way back. */
struct way {
    struct cursor cursor; /* here */
    struct lead source;
    int64_t next;         /* the source's end */
    int32_t sequence;     /* of the batches outside of transactions */
    struct map producers; /* producer id here -> struct stand_in */
    int64_t open;         /* transactions at the source */
};

struct mirror_sender {
    struct cluster *source;
    int64_t producer_id; /* for the batches outside of transactions */
    int16_t epoch;
};

[[nodiscard]] int sender_start(struct mirror_sender *s, struct cluster *source);
/* Refuses a current batch that cannot get its offsets there. */
[[nodiscard]] int sender_check(const struct way *w);
/* Sends the current batch of each way that has one, and raises `next`. */
[[nodiscard]] int sender_send(struct mirror_sender *s, struct way **ways, size_t count);
void way_deinit(struct way *w);
