/* One line for each event, formatted on the stack and written with one call. */
#include "proto/base/logging.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/log_format.h"
#include "proto/base/log_levels.h"

constexpr int REPEAT_MS = 10000;

static _Atomic int format_now = LOG_FORMAT_TEXT;
static _Atomic(const struct log_listener *) listener_now;
static _Atomic bool to_journal;

void log_set_listener(const struct log_listener *listener)
{
    atomic_store(&listener_now, listener);
}

void log_set_format(enum log_format format)
{
    atomic_store_explicit(&format_now, (int)format, memory_order_relaxed);
}

void log_detect_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat file;
    char own[48];
    if (stream == nullptr || fstat(STDERR_FILENO, &file) != 0)
        return;
    snprintf(own, sizeof(own), "%ju:%ju", (uintmax_t)file.st_dev, (uintmax_t)file.st_ino);
    atomic_store(&to_journal, strcmp(stream, own) == 0);
}

bool log_is_due(int64_t *logged_ms)
{
    int64_t now_ms = clock_monotonic_ms();
    if (*logged_ms != 0 && now_ms - *logged_ms < REPEAT_MS)
        return false;
    *logged_ms = now_ms;
    return true;
}

static void stamp(char *line, size_t size)
{
    struct timespec ts;
    struct tm tm;
    clock_gettime(CLOCK_REALTIME, &ts);
    gmtime_r(&ts.tv_sec, &tm);
    size_t used = strftime(line, size, "%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(line + used, size - used, ".%03ldZ", ts.tv_nsec / 1000000);
}

void log_write(enum log_level level, const struct log_file *file, const char *event,
               const char *fmt, ...)
{
    const struct log_listener *listener = atomic_load(&listener_now);
    va_list args;
    if (listener != nullptr && level > LOG_LEVEL_DEBUG) {
        va_start(args, fmt);
        listener->heard(listener->arg, event, fmt, args);
        va_end(args);
    }
    if (level < file->level)
        return;
    char line[LOG_LINE_MAX], time[40];
    struct log_head head = {.time = time,
                            .level = log_level_name(level),
                            .event = event,
                            .component = file->component,
                            .component_size = file->component_size};
    enum log_format format = atomic_load_explicit(&format_now, memory_order_relaxed);
    stamp(time, sizeof(time));
    va_start(args, fmt);
    size_t size = log_format_line(format, &head, line, sizeof(line), fmt, args);
    va_end(args);
    char priority[] = {'<', "7643"[level], '>'}; /* the numbers of syslog */
    struct iovec parts[] = {{priority, to_journal ? sizeof(priority) : 0}, {line, size}};
    /* If standard error is closed, nothing can be done about it. */
    ssize_t written = writev(STDERR_FILENO, parts, 2);
    (void)written;
}
