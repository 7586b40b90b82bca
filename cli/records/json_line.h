/* Reads a record from one line of JSON. What the record could not keep is refused. */
#pragma once

#include "proto/base/json.h"

struct json_line {
    struct slice topic;                      /* null: the line does not say where it is to go */
    int32_t partition;                       /* -1: the same */
    struct slice key, value;                 /* in the arena, or in the line */
    struct slice key_message, value_message; /* of Protobuf, in an exported line; or null */
    bool has_key;                            /* the line has that member; it may be null */
    int64_t timestamp;
    int32_t headers_count;
};

struct json_line_rules {
    int64_t now_ms;                  /* for a line without a time */
    bool key_is_json, value_is_json; /* it may be any JSON, whose text is wanted */
};

/* Appends the record's headers to `headers`. Returns NULL, or what is wrong with the line. */
[[nodiscard]] const char *json_line_read(struct arena *arena, struct slice text,
                                         struct json_line_rules rules, struct buffer *headers,
                                         struct json_line *out);
