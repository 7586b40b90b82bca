/*
 * A schema of records, of any type. Once parsed it does not change and borrows nothing, so threads
 * may share it.
 *
 * A function that refuses appends a sentence to `why`, without a NUL: the place, the reason, and
 * what helps. It then leaves its other output as it was.
 */
#pragma once

#include "proto/base/json.h"
#include "proto/formats/limits.h"

enum schema_type { SCHEMA_AVRO, SCHEMA_PROTOBUF, SCHEMA_JSON }; /* stored: never renumber */

/* Another schema's text, under the name by which it is referred to. */
struct schema_import {
    struct slice name, text;
};

struct schema_source {
    enum schema_type type;
    struct slice text; /* Protobuf: text, or a FileDescriptorProto in base64 */
    /* All references, also indirect ones, each behind those that it needs. Only Protobuf may have a
     * name twice, and then the later one counts. */
    const struct schema_import *imports;
    size_t imports_count;
    /* A registry has it already, so records may use it. Faults that do not keep them from being
     * read are let pass, such as an Avro default that does not fit. */
    bool is_stored;
};

enum schema_form {
    SCHEMA_PRINTED,
    SCHEMA_NORMALIZED,
    SCHEMA_SERIALIZED, /* base64 for Protobuf; otherwise as SCHEMA_PRINTED */
    /* Only Avro has it: one text for all spellings, with the references written out. It is only for
     * comparing, and is never stored. It is empty if it would be nested too deeply. */
    SCHEMA_MEANING,
};

struct schema;

/* NULL if it is refused. */
struct schema *schema_parse(const struct schema_source *source, struct buffer *why);
void schema_free(struct schema *s);
size_t schema_memory_bytes(const struct schema *s);
enum schema_type schema_type_of(const struct schema *s);
/* "AVRO", "PROTOBUF" or "JSON". */
const char *schema_type_name(enum schema_type type);
bool schema_type_read(struct slice name, enum schema_type *out);
void schema_print(const struct schema *s, enum schema_form form, struct buffer *out);
/* Whether `reader` reads all that `writer` writes. `why` gets a line with '\n' for each
 * obstacle. It adds its work to *steps, in the unit of SCHEMA_REQUEST_STEPS_MAX. */
bool schema_reads(const struct schema *reader, const struct schema *writer, size_t *steps,
                  struct buffer *why);
/* The same by Confluent's policy LENIENT: an object of JSON Schema may gain and lose properties. */
bool schema_reads_leniently(const struct schema *reader, const struct schema *writer, size_t *steps,
                            struct buffer *why);

/* A key or a value without the id. Only Protobuf has indexes: they are the rest of the header, or,
 * if `indexes` is null, the beginning of `body`. */
struct schema_record {
    struct slice indexes, body;
};

/* Appends JSON text, without a comma before it. With json == NULL it only checks, fast and without
 * allocating. The body must be used up. */
bool schema_decode(const struct schema *s, struct schema_record record, struct buffer *json,
                   struct buffer *why);
/* From JSON text as schema_decode writes it. Appends the indexes, if any, and the body. `message`
 * is a Protobuf message's name, or null for the first. A record's own "@type" counts before it. */
bool schema_encode(const struct schema *s, struct slice message, struct slice json,
                   struct buffer *out, struct buffer *why);
/* The full name, for RecordNameStrategy. Null if there is none. */
struct slice schema_record_name(const struct schema *s, struct schema_record record);
