/*
 * One line of progress at the bottom of the terminal, for commands that take long. It goes to
 * standard error, and only if that is a terminal. For one thread.
 */
#pragma once

#include <stdint.h>

#include "proto/base/check.h"

/* Whether there is a terminal for it. */
bool progress_is_shown(void);
/* Shows a bar for `done` of `total`, and the text. It is cheap, and may be called often. */
void progress_show(int64_t done, int64_t total, const char *fmt, ...) PRINTF(3, 4);
/* Removes the line. Call it before anything else is printed. */
void progress_clear(void);
