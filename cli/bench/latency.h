/* Counts times in buckets that are less than 1 % wide. A zeroed struct is valid and empty. */
#pragma once

#include <stdint.h>

constexpr int LATENCY_BITS =
    7; /* each doubling of the time has 2 to the power of this many buckets */

struct latencies {
    int64_t counts[(64 - LATENCY_BITS) << LATENCY_BITS];
    int64_t max_us;
};

void latencies_add(struct latencies *l, int64_t us);
/* Returns the time within which `permille` of `total` records were answered. Those that were never
 * added count as the slowest. Returns -1 if the answer lies among them. */
int64_t latencies_at(const struct latencies *l, int64_t total, int permille);
