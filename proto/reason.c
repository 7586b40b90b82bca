/* Writes the sentence of a refusal. */
#include "proto/reason.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void reason_set(struct reason *r, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(r->text, sizeof(r->text), fmt, args);
    va_end(args);
}

enum error_code reason_refuse(struct reason *r, enum error_code code, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(r->text, sizeof(r->text), fmt, args);
    va_end(args);
    return code;
}

void reason_add(struct reason *r, const char *fmt, ...)
{
    size_t size = strlen(r->text);
    va_list args;
    va_start(args, fmt);
    vsnprintf(r->text + size, sizeof(r->text) - size, fmt, args);
    va_end(args);
}
