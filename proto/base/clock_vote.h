/* What the active controller tells a broker about the time. coord/controller/clocks.h counts the
 * vote, and replication/replicas/node_clock.h uses it. */
#pragma once

#include <stdint.h>

constexpr int CLOCK_FAR_MS = 60 * 1000; /* clocks that differ by more do not agree */

struct clock_vote {
    /* How many clocks agree on `wall_ms`. 0: there is no majority, and `wall_ms` is the time that
     * differs most from the broker's. -1: not told. */
    int32_t clocks;
    int64_t wall_ms;
};
