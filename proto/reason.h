/* A sentence for people that says why something is refused. */
#pragma once

#include "proto/base/check.h"
#include "proto/errors.h"

/* The size is fixed for ever: the metadata stores the reasons of refused commands, and all nodes
 * must cut a long one alike. */
struct reason {
    char text[200];
};

void reason_set(struct reason *r, const char *fmt, ...) PRINTF(2, 3);

/* Sets the reason, and returns `code`. */
enum error_code reason_refuse(struct reason *r, enum error_code code, const char *fmt, ...)
    PRINTF(3, 4);

/* Appends to the reason. */
void reason_add(struct reason *r, const char *fmt, ...) PRINTF(2, 3);
