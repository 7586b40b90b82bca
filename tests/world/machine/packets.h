/* The packets that are on their way and the timers of connections, in the order of their times. */
#pragma once

#include "tests/world/machine/shared.h"

#pragma GCC visibility push(hidden)

void packets_add(struct packet packet);
struct packet packets_take(void);
int64_t packets_next_ns(void);

#pragma GCC visibility pop
