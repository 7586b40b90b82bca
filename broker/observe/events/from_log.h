/*
 * Some log lines are events, too. The modules that write them need not know this folder. The words
 * of a log line are stable, and tests/cluster/operating/test_events.py checks that those used here
 * exist.
 */
#pragma once

#include <stdarg.h>

/* In the texts, {key} stands for that fact of the line. A list of rules ends with {0}. */
struct log_rule {
    const char *words;
    const char *kind, *resource;
    const char *subject; /* NULL: this node */
    const char *details, *reason;
    const char *if_reason; /* the rule fits only lines with this `reason`; NULL: any */
    const char *if_change; /* the same for `change` */
};

/* A listener of proto/base/logging.h. `events` is a struct events. */
void events_of_log_line(void *events, const char *words, const char *fmt, va_list facts);
