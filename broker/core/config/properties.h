/*
 * Reads a properties file as java.util.Properties does, because Kafka does.
 *
 *   key=value   key: value   key value     one setting, three ways to separate it
 *   log.dirs=/a,\                          a line goes on after a backslash at its end
 *       /b                                 and blanks before the rest do not count
 *   rack=row\ 7 \u00fc                     escapes; \t \n \r \f, and \\ for one backslash
 *   # comment   ! comment                  on lines of their own only
 *
 * Unlike Java it also reads UTF-8 and UTF-16. What is no UTF-8 is taken for Latin-1, as Java takes
 * every file.
 */
#pragma once

#include "proto/base/buffer.h"

struct property {
    char *key, *value; /* owned by the caller, UTF-8 */
    int line;          /* where it begins; the first is 1 */
};

struct properties {
    struct buffer text; /* UTF-8 */
    size_t at;
    int line;
    /* May be NULL. For a key that it accepts, a value with a backslash that is no escape is taken
     * as it is written. Files of librdkafka have no escapes. */
    bool (*may_be_literal)(const char *key);
};

/* Returns NULL, or why the bytes cannot be read. */
const char *properties_open(struct properties *p, struct slice bytes) MUST_CHECK;
/* Returns 1, 0 at the end, or -EINVAL if there is a \u without four hexadecimal digits, or a NUL.
 * Then only `line` is set. */
int properties_next(struct properties *p, struct property *out) MUST_CHECK;
void properties_close(struct properties *p);
/* Adds a value so that it is read again as it is. */
void properties_escape(struct buffer *out, const char *value);

/* Reads a whole file. Returns NULL, or why that is not possible. */
const char *config_file_read(const char *path, struct buffer *out) MUST_CHECK;
/* Makes the text of any file UTF-8. Returns NULL, or why that is not possible. */
const char *text_decode(struct slice bytes, struct buffer *out) MUST_CHECK;
