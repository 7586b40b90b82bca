/*
 * events.db: what one node has seen happen. It is not replicated and seldom synced, and a file that
 * cannot be read is begun anew. One thread at a time uses it.
 *
 * The table is bounded by rows and by bytes. When it is full, the kind that takes the most room
 * loses its oldest rows. So a group that rebalances all day does not push out a change of settings.
 */
#pragma once

#include "proto/base/vec.h"
#include "proto/text/events_row.h"

#define EVENTS_FILE "events.db"
constexpr int EVENTS_ORIGINAL = -1;

struct events_table;

struct events_rows {
    VEC(struct events_row) list;
};

/* The file is opened at the first use, and again after an error. */
struct events_table *events_table_new(const char *dir, int64_t rows_max, int64_t bytes_max);
void events_table_free(struct events_table *t);

/* Adds a row, and gives it the next id. Every node sees the changes of the metadata. The active
 * controller has the original of such an event, and other nodes name that node in `copy_of`. */
void events_table_add(struct events_table *t, const struct events_row *row, int32_t copy_of);
/* Writes the added rows. Returns how many of them were lost, for example on a full disk. */
int64_t events_table_commit(struct events_table *t);

/* Appends the rows that fit the question, with their texts in the arena. Copies of the nodes in
 * `answered` are left out, and with NULL all copies. A row about several topics is reduced to the
 * topic that is asked for. Returns the newest id of the table, or -1 if it cannot be read. */
int64_t events_table_find(struct events_table *t, const struct node_facts_request *question,
                          const int32_t *answered, int answered_count, struct arena *arena,
                          struct events_rows *out);
