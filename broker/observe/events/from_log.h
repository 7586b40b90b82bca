/*
 * Some log lines are events, too. The modules that write them need not know this folder. The words
 * of a log line are stable, and tests/cluster/operating/test_events.py checks that those used here
 * exist.
 */
#pragma once

#include <stdarg.h>

/* A listener of proto/base/logging.h. `events` is a struct events. */
void events_of_log_line(void *events, const char *words, const char *fmt, va_list facts);
