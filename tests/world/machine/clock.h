/* The clocks of a host, which are the world's clock plus what the model gives that host. */
#pragma once

#include <time.h>

#include "tests/world/machine/shared.h"

#pragma GCC visibility push(hidden)

/* The driver's looks at the clock take no time, except in threads that set this. */
extern thread_local __attribute__((tls_model("initial-exec"))) bool clock_ticks_in_driver;

int64_t clock_wall_ns(void);
struct timespec clock_timespec(int64_t ns);
int64_t clock_ns(const struct timespec *t);

/* Return a time of the world's clock. NULL and negative timeouts mean NEVER. */
int64_t clock_after(const struct timespec *duration);
int64_t clock_after_ms(int timeout_ms);
int64_t clock_deadline(const struct timespec *moment); /* of either clock of this host */

#pragma GCC visibility pop
