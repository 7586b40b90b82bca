/* Waits in unit tests for what another thread does. */
#pragma once

#include <unistd.h>

#include "proto/base/check.h"

constexpr int AWAIT_MS = 60000;

/* Polls until the condition is true. After AWAIT_MS or more, the test ends and names the line. */
#define AWAIT(condition)                                                                           \
    for (int awaited_ms = 0; !(condition); usleep(1000))                                           \
    CHECK(++awaited_ms < AWAIT_MS)
