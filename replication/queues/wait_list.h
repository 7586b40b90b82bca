/*
 * The fetches that wait for one share-partition.
 *
 * When records can go out, only the oldest fetch is called. The next one is called when that one
 * has come for its records, or has left. So a record does not wake a hundred members.
 */
#pragma once

#include "proto/base/list.h"
#include "replication/queues/share_partition.h"

/* A zeroed one is in no wait list. */
struct share_seat {
    struct list link;
    bool seated;
    bool called;
};

struct wait_list {
    struct list seats;
    int called; /* seats that were called and have not come yet */
};

void wait_list_init(struct wait_list *l);

/* A seat that is in the wait list already keeps its place. */
void wait_list_join(struct wait_list *l, struct share_seat *seat);
/* The fetch looks for records now, whether it was called or not. */
void wait_list_come(struct wait_list *l, struct share_seat *seat);
void wait_list_leave(struct wait_list *l, struct share_seat *seat);

/* Like share_next(), but returns false if no fetch waits. */
bool wait_list_wants(const struct wait_list *l, const struct share_partition *sp, int64_t *offset);
/* The log has that offset. Returns the seat whose turn it is, or NULL if one is on its way. */
struct share_seat *wait_list_next(const struct wait_list *l);
/* The caller wakes the fetch. */
void wait_list_call(struct wait_list *l, struct share_seat *seat);
