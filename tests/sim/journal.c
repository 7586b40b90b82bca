#include "tests/sim/journal.h"

#include <stdio.h>
#include <string.h>

constexpr int LINES = 40;
constexpr int LINE_SIZE = 200;

bool trace_enabled;

static struct {
    char lines[LINES][LINE_SIZE];
    unsigned count;
    bool ended;
} journal;

void journal_begin(void)
{
    journal.count = 0;
    journal.ended = false;
}

void journal_line(int64_t now_ms, const char *fmt, va_list args)
{
    if (journal.ended)
        return;
    char *line = journal.lines[journal.count++ % LINES];
    int n = snprintf(line, LINE_SIZE, "%6lld ", (long long)now_ms);
    vsnprintf(line + n, LINE_SIZE - (size_t)n, fmt, args);
    if (trace_enabled)
        puts(line);
}

void journal_fail(char failure[FAILURE_SIZE], int64_t now_ms, const char *fmt, va_list args)
{
    if (failure[0] != '\0')
        return;
    int n = snprintf(failure, FAILURE_SIZE, "t=%lld ms: ", (long long)now_ms);
    vsnprintf(failure + n, FAILURE_SIZE - (size_t)n, fmt, args);
    journal.ended = true;
}

void journal_print(void)
{
    unsigned first = journal.count > LINES ? journal.count - LINES : 0;
    printf("what happened last:\n");
    for (unsigned i = first; i < journal.count; i++)
        puts(journal.lines[i % LINES]);
}
