/*
 * A node's journal (replication/journal/), without its threads. Three of four seeds have one. It is
 * so small that it is full, wraps and is drained all the time.
 */
#pragma once

#include "tests/sim/sim.h"

/* Call this after log_flush_begin(). */
void journaling_offer(struct sim *s, struct replica *r, struct log_flush *flush);
/* Makes a flush durable, in the journal if it can. 0 or -errno, as log_flush_sync(). */
int journaling_sync(struct sim *s, struct replica *r, struct log_flush *flush);
/* Begins or ends a drain. */
void journaling_step(struct sim *s, int n);
/* For a clean stop. Returns false if the journal stays. */
bool journaling_close(struct node *node);
void journaling_free(struct node *node);
/* journaling_note() tells how far the logs are flushed. journaling_check() fails the seed unless
 * the segments and the journal together would have that much after a power cut. */
void journaling_note(const struct sim *s, const struct node *node, int64_t flushed[PARTITIONS_MAX]);
void journaling_check(struct sim *s, int n, const int64_t flushed[PARTITIONS_MAX]);
/* Replays the journal of a copy of a disk, so that each log's folder is whole without it. */
void journaling_replay(struct disk *copy);
