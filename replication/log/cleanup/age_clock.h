/*
 * The clock that decides the age of records, of producers' state and of committed offsets. It
 * follows the wall clock, but a jump forward counts only after an hour. If a clock was set wrong,
 * there is an hour to correct it. Otherwise all records would be past their retention at once, and
 * a leader would delete them for all replicas. Small steps and steps back count at once, and so
 * does the first reading.
 */
#pragma once

#include <stdint.h>

/* The time that decides how old things are, and whether anything may expire by it. */
struct age {
    int64_t ms;
    bool expires;
};

/* All zero: the clock was not read yet. */
struct age_clock {
    bool read;
    int64_t ahead_ms;   /* accepted difference: wall clock minus monotonic clock */
    int64_t doubted_ms; /* since when the wall clock differs from that; -1: it does not */
};

int64_t age_clock_ms(struct age_clock *c, int64_t now_ms, int64_t wall_ms);
/* For times that are stored and compared later. Here a jump back counts only after an hour as well.
 * Otherwise, once the clock is corrected, everything that was stored in between would be old at
 * once. */
int64_t age_clock_stamp_ms(struct age_clock *c, int64_t now_ms, int64_t wall_ms);
