/*
 * A map from offsets to the state of their records. Neighbours with the same state share one entry,
 * a span. Offsets may have no span.
 *
 * It is a balanced tree. Each span knows the marks and the earliest times of all below it. So every
 * search and change takes O(log n), however many spans wait for their time.
 */
#pragma once

#include <stddef.h>

#include "replication/queues/share_update.h"

/* The fields after `range` are the leader's. A stored state leaves them zero. */
struct span {
    struct share_range range;
    int64_t lock_end_ms; /* acquired: monotonic clock */
    int32_t width;       /* how many records were in the first delivery; 0: it was elsewhere */
    bool unread;         /* its keys and due times have to be read before it goes out */
    bool blocked;        /* an earlier record with its key is not finished */
};

/* What a search can ask for. */
enum span_mark {
    SPAN_ANY = 1,
    SPAN_READY = 2,  /* it can be acquired now */
    SPAN_UNREAD = 4, /* it is unread, and does not wait for a time to be read */
    SPAN_HELD = 8,
    SPAN_OPEN = 16 /* available or acquired */
};

struct span_node;

/* A zeroed map is valid and empty. */
struct ranges {
    struct span_node *root;
    size_t count;  /* of spans */
    uint64_t seed; /* for the tree's shape */
};

void ranges_deinit(struct ranges *rs);
size_t ranges_bytes(const struct ranges *rs);

/* Overwrites the offsets of `span`, which is not empty. */
void ranges_put(struct ranges *rs, const struct span *span);
/* Leaves these offsets without a span. */
void ranges_erase(struct ranges *rs, int64_t first_offset, int64_t end_offset);

/* Finds the first span with this mark that ends above `offset`, and copies the part of it from
 * `offset` on. Returns false if there is none. */
bool ranges_find(const struct ranges *rs, int64_t offset, enum span_mark mark, struct span *out);
/* Find the span with the earliest lock_end_ms, and with the earliest due_ms that is not 0. */
bool ranges_first_lock_end(const struct ranges *rs, struct span *out);
bool ranges_first_due(const struct ranges *rs, struct span *out);

/* RANGES_FOR_EACH (s, rs, mark, offset): `s` is a copy of each such span in turn. The map may be
 * changed inside the loop, which goes on at s.range.end_offset. */
#define RANGES_FOR_EACH(s, rs, mark, offset)                                                       \
    for (struct span s = {.range.end_offset = (offset)};                                           \
         ranges_find(rs, s.range.end_offset, mark, &s);)
