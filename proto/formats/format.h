/* What each type of schema implements, and what the types share. Others use schema.h. */
#pragma once

#include "proto/formats/schema.h"

/* `out` and `json` are empty at the call, and are dropped after a refusal. */
struct format {
    /* The source lies in `arena`, with a NUL behind each text. The arena is freed with the schema.
     * If it has reached its limit, the caller refuses the schema and says why. */
    const void *(*parse)(struct arena *arena, const struct schema_source *source,
                         struct buffer *why);
    void (*print)(const void *parsed, enum schema_form form, struct buffer *out);
    bool (*reads)(const void *reader, const void *writer, size_t *steps, struct buffer *why);
    /* NULL: the type has only one policy. */
    bool (*reads_leniently)(const void *reader, const void *writer, size_t *steps,
                            struct buffer *why);
    bool (*decode)(const void *parsed, struct schema_record record, struct buffer *json,
                   struct buffer *why);
    bool (*encode)(const void *parsed, struct slice message, const struct json *value,
                   struct buffer *out, struct buffer *why);
    struct slice (*record_name)(const void *parsed, struct schema_record record);
};

extern const struct format AVRO_FORMAT, PROTOBUF_FORMAT, JSON_SCHEMA_FORMAT;

/* Reads strict JSON. Of a repeated key the last value counts, as in Java and Python. Returns NULL,
 * with the line and the column in `why`. Numbers point into `text`. */
struct json *format_json_read(struct arena *arena, struct slice text, struct buffer *why);
bool format_json_check(struct slice text, struct buffer *why);
/* Takes a number, also in a string, and "NaN", "Infinity" and "-Infinity". False if it is too
 * large. */
bool format_real_read(const struct json *value, bool is_float, double *out);
