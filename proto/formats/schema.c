/* Checks the limits that all types share, and calls the type's own code. */
#include "proto/formats/schema.h"

#include <stdlib.h>

#include "proto/formats/format.h"

static const struct {
    const char *name;
    const struct format *format;
} TYPES[] = {
    [SCHEMA_AVRO] = {"AVRO", &AVRO_FORMAT},

    [SCHEMA_PROTOBUF] = {"PROTOBUF", &PROTOBUF_FORMAT},

    [SCHEMA_JSON] = {"JSON", &JSON_SCHEMA_FORMAT},
};

struct schema {
    enum schema_type type;
    const struct format *format;
    const void *parsed;
    struct arena arena;
};

static bool source_is_allowed(const struct schema_source *source, struct buffer *why)
{
    size_t size = 0;
    for (size_t i = 0; i < source->imports_count; i++)
        size += source->imports[i].text.size;
    if ((size_t)source->type >= ARRAY_COUNT(TYPES) || TYPES[source->type].format == nullptr)
        buffer_printf(why, "this type of schema is not supported");
    else if (source->text.size > SCHEMA_TEXT_MAX)
        buffer_printf(why, "the schema has %zu bytes, and the limit is %d", source->text.size,
                      SCHEMA_TEXT_MAX);
    else if (source->imports_count > SCHEMA_IMPORTS_MAX)
        buffer_printf(why, "the schema refers to more than %d others", SCHEMA_IMPORTS_MAX);
    else if (size > SCHEMA_MEMORY_MAX)
        buffer_printf(why, "the schema's references have more than %d bytes", SCHEMA_MEMORY_MAX);
    else
        return true;
    return false;
}

static struct slice text_copy(struct arena *arena, struct slice text)
{
    return arena_copy(arena, slice_is_null(text) ? SLICE("") : text);
}

static const struct schema_source *source_copy(struct arena *arena,
                                               const struct schema_source *from)
{
    struct schema_source *to = arena_need(arena, sizeof(*to));
    struct schema_import *imports = arena_need(arena, from->imports_count * sizeof(*imports));
    for (size_t i = 0; i < from->imports_count; i++) {
        imports[i].name = text_copy(arena, from->imports[i].name);
        imports[i].text = text_copy(arena, from->imports[i].text);
    }
    *to = *from;
    to->text = text_copy(arena, from->text);
    to->imports = imports;
    return to;
}

struct schema *schema_parse(const struct schema_source *source, struct buffer *why)
{
    if (!source_is_allowed(source, why))
        return nullptr;
    size_t why_size = why->size;
    struct schema *s = mem_alloc(sizeof(*s));
    *s = (struct schema){.type = source->type, .format = TYPES[source->type].format};
    arena_init(&s->arena, SCHEMA_MEMORY_MAX);
    s->parsed = s->format->parse(&s->arena, source_copy(&s->arena, source), why);
    if (s->parsed != nullptr && s->arena.used_bytes <= SCHEMA_MEMORY_MAX)
        return s;
    if (why->size == why_size)
        buffer_printf(why, "the schema needs more than %d bytes of memory", SCHEMA_MEMORY_MAX);
    schema_free(s);
    return nullptr;
}

void schema_free(struct schema *s)
{
    if (s != nullptr)
        arena_deinit(&s->arena);
    free(s);
}

size_t schema_memory_bytes(const struct schema *s)
{
    return sizeof(*s) + s->arena.used_bytes;
}

enum schema_type schema_type_of(const struct schema *s)
{
    return s->type;
}

const char *schema_type_name(enum schema_type type)
{
    return (size_t)type < ARRAY_COUNT(TYPES) ? TYPES[type].name : "UNKNOWN";
}

bool schema_type_read(struct slice name, enum schema_type *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(TYPES); i++) {
        if (slice_equal_any_case(name, slice_from_text(TYPES[i].name))) {
            *out = (enum schema_type)i;
            return true;
        }
    }
    return false;
}

/* A format writes to an empty buffer: the caller's own, if that is empty. */
static struct buffer output_begin(struct buffer *out)
{
    return out->size == 0 ? *out : (struct buffer){0};
}

static bool output_end(struct buffer *out, struct buffer *written, bool good)
{
    if (!good)
        buffer_clear(written);
    if (out->size == 0) {
        *out = *written;
    } else {
        buffer_append_slice(out, buffer_slice(written));
        buffer_deinit(written);
    }
    return good;
}

void schema_print(const struct schema *s, enum schema_form form, struct buffer *out)
{
    struct buffer written = output_begin(out);
    s->format->print(s->parsed, form, &written);
    output_end(out, &written, true);
}

bool schema_reads(const struct schema *reader, const struct schema *writer, size_t *steps,
                  struct buffer *why)
{
    if (reader->type == writer->type)
        return reader->format->reads(reader->parsed, writer->parsed, steps, why);
    buffer_printf(why, "a schema of type %s cannot read records of type %s; use another subject\n",
                  schema_type_name(reader->type), schema_type_name(writer->type));
    return false;
}

bool schema_reads_leniently(const struct schema *reader, const struct schema *writer, size_t *steps,
                            struct buffer *why)
{
    if (reader->type == writer->type && reader->format->reads_leniently != nullptr)
        return reader->format->reads_leniently(reader->parsed, writer->parsed, steps, why);
    return schema_reads(reader, writer, steps, why);
}

bool schema_decode(const struct schema *s, struct schema_record record, struct buffer *json,
                   struct buffer *why)
{
    if (json == nullptr)
        return s->format->decode(s->parsed, record, nullptr, why);
    struct buffer written = output_begin(json);
    return output_end(json, &written, s->format->decode(s->parsed, record, &written, why));
}

bool schema_encode(const struct schema *s, struct slice message, struct slice json,
                   struct buffer *out, struct buffer *why)
{
    struct arena arena;
    arena_init(&arena, SCHEMA_MEMORY_MAX);
    struct buffer written = output_begin(out);
    const struct json *value = format_json_read(&arena, json, why);
    bool good = value != nullptr && s->format->encode(s->parsed, message, value, &written, why);
    arena_deinit(&arena);
    return output_end(out, &written, good);
}

struct slice schema_record_name(const struct schema *s, struct schema_record record)
{
    return s->format->record_name(s->parsed, record);
}
