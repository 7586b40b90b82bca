/* The last events of a seed, one per line, up to the first failure. */
#pragma once

#include <stdarg.h>
#include <stdint.h>

constexpr int FAILURE_SIZE = 300;

/* If set, every line is also printed at once. */
extern bool trace_enabled;

void journal_begin(void);
void journal_line(int64_t now_ms, const char *fmt, va_list args);
/* Keeps only the first failure of a seed, and ends the journal there. */
void journal_fail(char failure[FAILURE_SIZE], int64_t now_ms, const char *fmt, va_list args);
void journal_print(void);
