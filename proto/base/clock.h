/*
 * The clocks. Timers, sessions and lags use the monotonic clock. Only record timestamps,
 * retention, texts for people and deadline.h use the wall clock. Pure modules do not call these
 * functions, but take now_ms as an argument.
 */
#pragma once

#include <stdint.h>

int64_t clock_monotonic_ms(void);
int64_t clock_monotonic_us(void);
/* Unlike the monotonic clock, it goes on while the machine is suspended. See deadline.h. */
int64_t clock_boot_ms(void);
int64_t clock_wall_ms(void);
