/* Pauses between attempts: `first_ms`, then twice as long each time, up to `max_ms`. */
#pragma once

#include <stdint.h>

/* Returns the pause that follows `last_ms`, which is 0 before the first one. */
static inline int64_t backoff_next_ms(int64_t first_ms, int64_t max_ms, int64_t last_ms)
{
    int64_t ms = last_ms == 0 ? first_ms : last_ms > max_ms / 2 ? max_ms : 2 * last_ms;
    return ms < max_ms ? ms : max_ms;
}

/* Returns the pause after this many failures in a row. Without a failure it is 0. */
static inline int64_t backoff_ms(int64_t first_ms, int64_t max_ms, int64_t failures)
{
    int64_t ms = 0;
    for (; failures > 0 && first_ms > 0 && ms < max_ms; failures--)
        ms = backoff_next_ms(first_ms, max_ms, ms);
    return ms;
}
