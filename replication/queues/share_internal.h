/* What the files of a share-partition have in common. */
#pragma once

#include "replication/queues/share_partition.h"

/* Whether records have to be read before they go out. */
static inline bool share_reads_records(const struct share_rules *rules)
{
    return rules->by_key || rules->by_header || rules->delay_ms > 0;
}

/* Returns the part of a span below `end_offset`. */
static inline struct span span_until(struct span s, int64_t end_offset)
{
    s.range.end_offset = MIN(s.range.end_offset, end_offset);
    return s;
}

static inline int64_t span_size(const struct span *s)
{
    return s->range.end_offset - s->range.first_offset;
}

/* SHARE_FOR_EACH (s, sp, mark, first, end): RANGES_FOR_EACH between two offsets. */
#define SHARE_FOR_EACH(s, sp, mark, first, end)                                                    \
    for (struct span s = {.range.end_offset = (first)}; share_span_next(sp, mark, end, &s);)
bool share_span_next(const struct share_partition *sp, enum span_mark mark, int64_t end_offset,
                     struct span *s);

/* Gives the offsets of `was`, which is a part of one span, the state of `now`. It is not stored. */
void share_change(struct share_partition *sp, const struct span *was, struct span now);
/* Finishes the offsets of `was`. Call share_advance() after the last of them. */
void share_finish(struct share_partition *sp, const struct span *was);
/* Moves the start over finished records. */
void share_advance(struct share_partition *sp);

/* No record from this offset on is read or handed out now, because that could need more spans. */
int64_t share_horizon(const struct share_partition *sp);
