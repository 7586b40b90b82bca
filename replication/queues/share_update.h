/*
 * What is stored of a share-partition, which is one share group on one partition (KIP-932).
 *
 * All records below the start offset are finished. A record at or above it is available and was
 * never delivered, unless a range says something else.
 */
#pragma once

#include <stdint.h>

/* The numbers are Kafka's. */
enum share_state {
    SHARE_AVAILABLE = 0,
    SHARE_ACQUIRED = 1,  /* stored only for a planned change of leader */
    SHARE_FINISHED = 2,  /* Kafka's acknowledged and archived; nothing tells them apart later */
    SHARE_ARCHIVING = 3, /* it is finished once its dead letter is written */
};

/* Why a record becomes a dead letter. */
enum share_cause { SHARE_CAUSE_NONE, SHARE_CAUSE_REJECTED, SHARE_CAUSE_COUNT_EXCEEDED };

struct share_range {
    int64_t first_offset;
    int64_t end_offset;
    int64_t due_ms; /* available: not delivered before this time of the wall clock; 0: at once */
    int16_t deliveries; /* so far; 0 for a finished range */
    int8_t state;       /* enum share_state */
    int8_t cause;       /* enum share_cause; only while archiving */
    uint64_t holder;    /* only while acquired: keys_hash() of the member's id */
};

/* Whether the range says what no range says, too. It then only erases what was stored before. */
static inline bool share_range_is_blank(const struct share_range *r)
{
    return r->state == SHARE_AVAILABLE && r->deliveries == 0 && r->due_ms == 0;
}

/* A change of the stored state, or all of that state. It is absolute, so applying it twice does no
 * harm. The start offset falls only by a redrive. The ranges then cover all up to the old start. */
struct share_update {
    int64_t start_offset;
    /* Sorted, disjoint, none below the start. Each overwrites what is stored for its offsets. */
    const struct share_range *ranges;
    int32_t ranges_count;
};
