/*
 * Records this node's events. Any thread may call these functions, with any lock held. One thread
 * writes the table, twice a second at most, and runs all that reads it.
 */
#pragma once

#include "coord/database/events_table.h"
#include "coord/image/image.h"

struct events;

/* From now on events are queued, also those of log lines (from_log.h). */
struct events *events_new(int32_t node_id);
/* Starts the thread, which takes the table over. 0 or -errno. */
[[nodiscard]] int events_start(struct events *e, struct events_table *table);
/* Writes what is queued. Later events are dropped. */
void events_stop(struct events *e);
/* Call it after all other threads have ended. */
void events_free(struct events *e);

int32_t events_node(const struct events *e);

/* Copies the row, and sets its time and node. Long texts are cut. */
void events_add(struct events *e, const struct events_row *row);
/* Returns the text as the table has it. */
struct slice events_text(struct slice text, struct arena *arena);

/* Records what changed since the last image. `controller` is the node that decided it. It is -1
 * while this node reads old entries of the metadata log, which are no news. */
void events_published(struct events *e, struct image *img, int32_t controller);

/* Calls fn() on the events thread, after all earlier events are in the table. Once the thread is
 * stopped, it calls it at once, with NULL. */
void events_read(struct events *e, void (*fn)(void *arg, struct events_table *table), void *arg);
