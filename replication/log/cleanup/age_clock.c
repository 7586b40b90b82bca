/* The wall clock without jumps that may be mistakes. */
#include "replication/log/cleanup/age_clock.h"

#include "proto/base/logging.h"
#include "proto/base/mutant.h"

constexpr int STEP_MS = 60 * 1000;       /* larger steps between two readings are jumps */
constexpr int DOUBT_MS = 60 * 60 * 1000; /* a jump counts after this time */

static int64_t follow(struct age_clock *c, int64_t now_ms, int64_t ahead_ms, bool jumped)
{
    jumped = jumped && c->read && !MUTANT(MUTANT_JUMPS_COUNT);
    if (jumped && c->doubted_ms < 0) {
        c->doubted_ms = now_ms;
        LOG_WARN("the wall clock jumped",
                 "ms=%lld next=\"retention and expiry ignore the jump for an hour\"",
                 (long long)(ahead_ms - c->ahead_ms));
    }
    if (!jumped || now_ms - c->doubted_ms >= DOUBT_MS)
        *c = (struct age_clock){true, ahead_ms, -1};
    return now_ms + c->ahead_ms;
}

int64_t age_clock_ms(struct age_clock *c, int64_t now_ms, int64_t wall_ms)
{
    int64_t ahead_ms = wall_ms - now_ms;
    return follow(c, now_ms, ahead_ms, ahead_ms - c->ahead_ms > STEP_MS);
}

int64_t age_clock_stamp_ms(struct age_clock *c, int64_t now_ms, int64_t wall_ms)
{
    int64_t ahead_ms = wall_ms - now_ms, step_ms = ahead_ms - c->ahead_ms;
    return follow(c, now_ms, ahead_ms, step_ms > STEP_MS || step_ms < -STEP_MS);
}
