/*
 * A parsed Avro schema is a graph of types. A named type exists once, so the graph may have cycles.
 * Where the specification leaves room, Apache Avro's Java library 1.12.1 decides.
 */
#pragma once

#include "proto/formats/format.h"

enum avro_kind {
    AVRO_NULL,
    AVRO_BOOLEAN,
    AVRO_INT, /* each of these four reads those before it */
    AVRO_LONG,
    AVRO_FLOAT,
    AVRO_DOUBLE,
    AVRO_BYTES,
    AVRO_STRING, /* the last primitive type */
    AVRO_ARRAY,
    AVRO_MAP,
    AVRO_UNION,
    AVRO_RECORD, /* the first named type */
    AVRO_ENUM,
    AVRO_FIXED,
    AVRO_UNDEFINED, /* a name that was used, and may still be defined */
};

/* A record's field, an enum's symbol, or a union's branch. */
struct avro_member {
    const struct avro_type *type;
    struct slice name;
    struct slice quoted; /* the name as JSON; for a field with the comma and the colon */
    const struct json *source, *fallback, *aliases; /* of a field; `fallback` is its default */
};

struct avro_type {
    enum avro_kind kind;
    bool is_imported;
    bool has_fallback; /* an enum with a default */
    size_t count;      /* of the members, or the bytes of a fixed */
    struct avro_member *members;
    const struct avro_type *items; /* of an array or a map */
    const struct avro_logical *logical;
    int precision, scale;
    const struct avro_member **by_name;
    struct slice name;          /* with the namespace; otherwise that of the kind */
    const struct json *aliases; /* the first one; they have their namespaces */
    const struct json *source;
};

/* The way to a value, for messages. It lies on the stack. */
struct avro_path {
    const struct avro_path *parent;
    struct slice name; /* null: an item of a list */
    int64_t index;     /* -1: any item */
};

/* --- types.c --- */

struct slice avro_kind_name(enum avro_kind kind);
enum avro_kind avro_kind_of(struct slice name);
/* The parts of a full name before and behind its last dot. */
struct slice avro_space(struct slice name);
struct slice avro_plain(struct slice name);
/* The value of a key if it is a string, or null. */
struct slice avro_text(const struct json *map, const char *key);
const struct avro_member *avro_member_find(const struct avro_type *t, struct slice name);
/* Appends "field a.b[2]: ", or nothing for NULL, and the rest. Returns false. */
bool avro_refuse(struct buffer *why, const struct avro_path *path, const char *fmt, ...)
    PRINTF(3, 4);
/* Appends the type's name, or the first names of a union or an enum. */
void avro_describe(struct buffer *out, const struct avro_type *t);
/* For SLICE_FMT: the beginning of a text that may be long. */
struct slice avro_excerpt(struct slice text);

/* --- logical.c. A value that has no readable form is shown as its plain type --- */

void avro_logical_find(struct avro_type *t);
/* Appends how a value of this type is written. */
void avro_value_describe(struct buffer *out, const struct avro_type *t);
bool avro_time_write(const struct avro_type *t, int64_t value, struct buffer *json);
bool avro_time_read(const struct avro_type *t, struct slice text, int64_t *out);
/* For bytes and fixed, with a logical type or without. */
void avro_bytes_write(const struct avro_type *t, struct slice bytes, struct buffer *json);
bool avro_bytes_read(const struct avro_type *t, const struct json *value, struct buffer *out);

/* --- text.c --- */

/* Reads a schema's JSON, which may have comments. Numbers get the text that Java gives them. */
struct json *avro_json_read(struct arena *arena, struct slice text, struct buffer *why);
/* Makes a number of a string or a number, if it is finite. */
void avro_real_respell(struct arena *arena, struct json *value);

/* --- parse.c, print.c, compare.c, decode.c, encode.c --- */

const void *avro_parse(struct arena *arena, const struct schema_source *source, struct buffer *why);
void avro_print(const void *parsed, enum schema_form form, struct buffer *out);
/* Whether two definitions of a name differ at most in their docs and aliases. */
bool avro_prints_alike(const struct avro_type *a, const struct avro_type *b);
bool avro_reads(const void *reader, const void *writer, size_t *steps, struct buffer *why);
bool avro_decode(const void *parsed, struct schema_record record, struct buffer *json,
                 struct buffer *why);
/* The branch that the body has, if the type is a union. Otherwise the type itself. */
const struct avro_type *avro_branch_of(const struct avro_type *t, struct slice body);
bool avro_encode(const void *parsed, struct slice message, const struct json *value,
                 struct buffer *out, struct buffer *why);
/* Whether avro_encode() takes this JSON text for the branch `m` of the union `t`. It adds to
 * *steps, and says no once they are used up. */
bool avro_text_means(const struct avro_type *t, const struct avro_member *m, struct slice text,
                     size_t *steps);
/* Checks the defaults of a record's fields, and adds to *steps. */
bool avro_defaults_fit(const struct avro_type *t, size_t *steps, struct buffer *why);
