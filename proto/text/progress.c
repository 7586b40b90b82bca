/* Draws the line of progress. */
#include "proto/text/progress.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "proto/base/clock.h"

constexpr int EVERY_MS = 100;
constexpr int BAR_WIDTH = 20;
#define ERASE "\r\033[K"

/* A process has one terminal. */
static int64_t shown_ms; /* 0: there is no line */

bool progress_is_shown(void)
{
    static int known = -1;
    if (known < 0) {
        const char *kind = getenv("TERM");
        known = isatty(STDERR_FILENO) && (kind == nullptr || strcmp(kind, "dumb") != 0);
    }
    return known;
}

/* A line that wraps cannot be erased. */
static int width_max(void)
{
    struct winsize size;
    return ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 1 ? size.ws_col - 1 : 79;
}

void progress_show(int64_t done, int64_t total, const char *fmt, ...)
{
    if (!progress_is_shown() || (shown_ms != 0 && clock_monotonic_ms() - shown_ms < EVERY_MS))
        return;
    char line[300];
    va_list args;
    int percent = total > 0 ? (int)(100.0 * (double)MAX(MIN(done, total), 0) / (double)total) : 0;
    int size = snprintf(line, sizeof(line), "[%-*.*s] %3d%% ", BAR_WIDTH, percent * BAR_WIDTH / 100,
                        "####################", percent);
    va_start(args, fmt);
    vsnprintf(line + size, sizeof(line) - (size_t)size, fmt, args);
    va_end(args);
    for (char *at = line; *at != '\0'; at++)
        if (*at < ' ' || *at > '~') /* a name from the cluster must not control the terminal */
            *at = '?';
    fprintf(stderr, ERASE "%.*s", width_max(), line);
    shown_ms = clock_monotonic_ms();
}

void progress_clear(void)
{
    if (shown_ms != 0)
        fputs(ERASE, stderr);
    shown_ms = 0;
}
