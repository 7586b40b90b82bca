/*
 * Log lines: 2026-01-31T12:00:00.123Z INFO partition: isr shrank topic=t partition=0 isr=1,2 …
 *
 *   LOG_WARN("isr shrank", "topic=%s partition=%d", topic, index);
 *
 * The event is fixed text in lower case, without a full stop. Facts follow as key=value. The
 * component is the name of the source file. Each line goes to standard error with one write. Any
 * thread may log.
 */
#pragma once

#include <stdarg.h>
#include <stdint.h>

#include "proto/base/check.h"

enum log_level { LOG_LEVEL_DEBUG, LOG_LEVEL_INFO, LOG_LEVEL_WARN, LOG_LEVEL_ERROR, LOG_LEVEL_OFF };

#define LOG_AT(level, event, ...) log_write(level, &log_here, event, __VA_ARGS__)
#define LOG_DEBUG(event, ...)                                                                      \
    do {                                                                                           \
        if (log_here.level == LOG_LEVEL_DEBUG)                                                     \
            LOG_AT(LOG_LEVEL_DEBUG, event, __VA_ARGS__);                                           \
    } while (0)
#define LOG_INFO(event, ...)  LOG_AT(LOG_LEVEL_INFO, event, __VA_ARGS__)
#define LOG_WARN(event, ...)  LOG_AT(LOG_LEVEL_WARN, event, __VA_ARGS__)
#define LOG_ERROR(event, ...) LOG_AT(LOG_LEVEL_ERROR, event, __VA_ARGS__)

/* For a line that could come many times a second. Returns true at first, and then once in ten
 * seconds. `logged_ms` begins as 0. Each line needs its own: of two lines that share one, the more
 * frequent would hide the other for good. */
bool log_is_due(int64_t *logged_ms);

/* Sets the level of the root logger. log_levels.h has the others. */
void log_set_level(enum log_level level);

/* Gets every line from INFO on, whatever the levels are, on the thread that logs it. */
struct log_listener {
    void (*heard)(void *arg, const char *event, const char *fmt, va_list facts);
    void *arg;
};
/* NULL: there is none. A listener must live as long as a thread may be logging to it. */
void log_set_listener(const struct log_listener *listener);

/* --- For the macros --- */

/* A source file that includes this header. It is known before main() runs, so that its level can
 * be listed and set before its first line. */
struct log_file {
    const char *path;
    const char *component;
    int component_size;
    _Atomic enum log_level level;
    struct log_file *next;
};

void log_file_add(struct log_file *file);
void log_write(enum log_level level, const struct log_file *file, const char *event,
               const char *fmt, ...) PRINTF(4, 5);

static struct log_file log_here = {.path = __BASE_FILE__, .level = LOG_LEVEL_INFO};

__attribute__((constructor)) static void log_here_add(void)
{
    log_file_add(&log_here);
}
