/*
 * What a command tells people: its exit status, messages on standard error, and untrusted text on a
 * terminal.
 */
#pragma once

#include "proto/base/buffer.h"

enum status {
    STATUS_DONE = 0,
    STATUS_REFUSED = 1,   /* the cluster refused, or something is wrong with it */
    STATUS_USAGE = 2,     /* wrong arguments or settings */
    STATUS_UNREACHED = 3, /* no broker answered */
    STATUS_DENIED = 4,    /* wrong credentials, or not allowed */
    STATUS_INTERRUPTED = 130,
};

/* Prints "millrace: …" and returns `status`. */
int say(enum status status, const char *fmt, ...) PRINTF(2, 3);
/* Says what a broker refused, with Kafka's name of the error. `message` may be null. Returns the
 * status that fits the error. */
int say_refused(int16_t error_code, struct slice message, const char *fmt, ...) PRINTF(3, 4);
/* Asks on the terminal. Without a terminal the answer is no. */
bool say_confirmed(const char *fmt, ...) PRINTF(1, 2);

/* Appends text so that a terminal shows it and obeys nothing in it: control characters, marks that
 * change the direction of writing, and bytes that are no UTF-8 become escapes such as \x1b. With
 * `lines`, line feeds and tabs stay. */
void text_show(struct buffer *out, struct slice text, bool lines);
/* Ends the line, prints it, and empties the buffer. */
void json_print(struct buffer *b);
