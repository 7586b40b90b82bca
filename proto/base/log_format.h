/*
 * The formats of log lines. Each fact of the line is a field of its own. Pure.
 */
#pragma once

#include <stdarg.h>
#include <stddef.h>

#include "proto/base/check.h"

constexpr int LOG_LINE_MAX = 4096; /* a pipe takes this much in one piece */

enum log_format { LOG_FORMAT_TEXT, LOG_FORMAT_LOGFMT, LOG_FORMAT_JSON };

/* All lines from now on have this form. Any thread. */
void log_set_format(enum log_format format);

/* If standard error is the stream that systemd names in JOURNAL_STREAM, lines begin with their
 * priority from now on, such as <4>. The journal takes it off. */
void log_detect_journal(void);

struct log_head {
    const char *time, *level, *event;
    const char *component;
    int component_size;
};

/* Writes the line with its end. `fmt` is that of logging.h: `key=%d other="%s"`. What the values
 * contain cannot make another field or line. A line that is too long loses its last facts. Returns
 * the number of bytes. */
size_t log_format_line(enum log_format format, const struct log_head *head, char *out, size_t size,
                       const char *fmt, va_list args);
