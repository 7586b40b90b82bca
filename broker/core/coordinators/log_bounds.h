/* Where the logs of some partitions begin and end, as their leaders tell it. */
#pragma once

#include "broker/subsystem.h"
#include "proto/base/map.h"

/* An offset is -1 while it is not known. */
struct log_bound {
    struct uuid topic_id;
    int32_t partition;
    int64_t start_offset, end_offset;
};

/* A zeroed struct is valid and empty. It is used on `parts->thread` only. */
struct log_bounds {
    struct map all; /* topic id and partition -> struct log_bound */
    int open;       /* requests without an answer */
};

/* Returns the partition's entry. A new one is filled by the next log_bounds_ask(). */
const struct log_bound *log_bounds_get(struct log_bounds *b, struct uuid topic_id,
                                       int32_t partition);
/* Asks for all entries. Those of a leader that fails or is slow stay unknown. */
void log_bounds_ask(struct log_bounds *b, const struct services *parts) ON(NET);
/* Call it when no request is open. Afterwards the struct is empty. */
void log_bounds_deinit(struct log_bounds *b);
