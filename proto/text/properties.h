/*
 * Reads a properties file as java.util.Properties does, because Kafka does.
 *
 *   key=value   key: value   key value     one setting, three ways to separate it
 *   log.dirs=/a,\                          a line goes on after a backslash at its end
 *       /b                                 and blanks before the rest do not count
 *   rack=row\ 7 \u00fc                     escapes; \t \n \r \f, and \\ for one backslash
 *   # comment   ! comment                  on lines of their own only
 */
#pragma once

#include "proto/base/buffer.h"
#include "proto/base/vec.h"

struct property {
    char *key, *value; /* UTF-8 */
    int line;          /* where it begins; the first is 1 */
};

struct properties {
    VEC(struct property) list; /* in the order of the file */
    int wrong_line;            /* 0, or the line with a wrong \u, before which the list ends */
    /* May be NULL. For a key that it accepts, a value with a backslash that is no escape is taken
     * as it is written. Files of librdkafka have no escapes. */
    bool (*may_be_literal)(const char *key);
};

/* Each adds to the list. Returns NULL, or what is wrong, as in text_file.h. */
[[nodiscard]] const char *properties_read(struct properties *p, const char *path);
[[nodiscard]] const char *properties_parse(struct properties *p, struct slice text);
void properties_deinit(struct properties *p);
/* Reads a variable that Kafka's images would write into such a file. Other line ends stay in the
 * value, and so do all backslashes if one of them begins no escape. The caller frees the result. */
char *properties_variable(const char *written);
/* Adds a value so that it is read again as it is. */
void properties_escape(struct buffer *out, const char *value);
