/*
 * The fetches that wait for one share-partition.
 *
 * When records can go out, only the oldest fetch is called. The next one is called when that one
 * has come for its records, or has left. So a record does not wake a hundred members.
 */
#pragma once

#include "proto/base/list.h"
#include "replication/queues/share_partition.h"

/* A zeroed one is in no line. */
struct share_seat {
    struct list link;
    bool seated;
    bool called;
};

struct share_line {
    struct list seats;
    int called; /* seats that were called and have not come yet */
};

void share_line_init(struct share_line *l);

/* A seat that is in the line already keeps its place. */
void share_line_join(struct share_line *l, struct share_seat *seat);
/* The fetch looks for records now, whether it was called or not. */
void share_line_come(struct share_line *l, struct share_seat *seat);
void share_line_leave(struct share_line *l, struct share_seat *seat);

/* Like share_next(), but returns false if no fetch waits. */
bool share_line_wants(const struct share_line *l, const struct share_partition *sp,
                      int64_t *offset);
/* The log has that offset. Returns the seat whose turn it is, or NULL if one is on its way. */
struct share_seat *share_line_next(const struct share_line *l);
/* The caller wakes the fetch. */
void share_line_call(struct share_line *l, struct share_seat *seat);
