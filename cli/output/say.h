/*
 * What a command tells people: its exit status, messages on standard error, and untrusted text on a
 * terminal.
 */
#pragma once

#include "proto/base/utf8.h"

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
/* Warns that a later value replaces an earlier one. */
void say_given_again(struct slice what);
/* Says why a file cannot be read, unless `error` is NULL. Returns an exit status. */
int say_unread(const char *path, const char *error);
/* Says what a broker refused, with Kafka's name of the error. `message` may be null. Returns the
 * status that fits the error. */
int say_refused(int16_t error_code, struct slice message, const char *fmt, ...) PRINTF(3, 4);
/* Asks on the terminal. Without a terminal the answer is no. */
bool say_confirmed(const char *fmt, ...) PRINTF(1, 2);

/* Ends the line, prints it, and frees the buffer, which can be used again. */
void json_print(struct buffer *b);
/* Closes the object first. */
void json_end(struct buffer *b);
void json_key_bool(struct buffer *b, const char *key, bool value);
/* A negative number is not known, and becomes null. */
void json_key_known(struct buffer *b, const char *key, int64_t value);
/* Prints untrusted text as one line. */
void line_print(struct slice text);
