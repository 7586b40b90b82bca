/* Prints as Kafka's tools do. */
#pragma once

#include "proto/base/buffer.h"
#include "proto/base/vec.h"

/* Prints to standard output. A terminal obeys nothing in the text. */
void print_text(const char *fmt, ...) PRINTF(1, 2);
/* Appends a number as Java's Double.toString() writes it: 1024.0, 2.0E7. */
void java_double(struct buffer *out, double number);

/* A table with one blank between its columns. */
struct columns {
    VEC(int) widths;
    VEC(char *) cells;
};

/* Adds a column that is at least this wide. All columns come before the first cell. */
void columns_head(struct columns *c, const char *head, int width);
void columns_add(struct columns *c, const char *fmt, ...) PRINTF(2, 3);
/* These add "-" for an empty text and for a negative number. */
void columns_add_text(struct columns *c, struct slice text);
void columns_add_number(struct columns *c, int64_t number);
/* Prints the table, and frees it. */
void columns_print(struct columns *c);
