/* Finds batches and records in a chunk that the cache has. All return 0 or -errno. A chunk whose
 * file is found damaged is loaded from the store again. */
#pragma once

#include "replication/log/log.h"
#include "replication/tier/cache.h"

/* Like log_read(). The range has a file of its own. */
[[nodiscard]] int chunk_read(const struct tier_piece *piece, int64_t offset,
                             const struct log_read_limits *limits, struct log_read *out);

/* Checks that range, and the headers by which it was found. Takes no lock. */
[[nodiscard]] int chunk_check(const struct file_range *range);

struct chunk_search {
    int64_t timestamp;
    bool raises; /* it finds no record, but raises `timestamp` to the largest one */
    int64_t from, end_offset;
    int64_t offset; /* stays -1 while nothing is found */
    int64_t record_time;
    int32_t leader_epoch;
};

/* Looks for the first record in [from, end_offset) with at least this timestamp. */
[[nodiscard]] int chunk_find_time(const struct tier_piece *piece, struct chunk_search *search);
