/* JSON Schema as a format. A record must be JSON, but it is not validated against its schema. */
#include "proto/formats/format.h"
#include "proto/formats/json_schema/rules.h"

static const void *parse(struct arena *arena, const struct schema_source *source,
                         struct buffer *why)
{
    return js_parse(arena, source, why);
}

static void print(const void *parsed, enum schema_form form, struct buffer *out)
{
    const struct js_schema *s = parsed;
    js_value_print(s->documents, form == SCHEMA_NORMALIZED, out);
}

static bool reads(const void *reader, const void *writer, size_t *steps, struct buffer *why)
{
    return js_reads(reader, writer, false, steps, why);
}

static bool reads_leniently(const void *reader, const void *writer, size_t *steps,
                            struct buffer *why)
{
    return js_reads(reader, writer, true, steps, why);
}

static bool fits(size_t size, struct buffer *why)
{
    if (size > SCHEMA_OUTPUT_MAX)
        buffer_printf(why, "the record has %zu bytes, and the limit is %d", size,
                      SCHEMA_OUTPUT_MAX);
    return size <= SCHEMA_OUTPUT_MAX;
}

static bool decode(const void *parsed, struct schema_record record, struct buffer *json,
                   struct buffer *why)
{
    (void)parsed;
    struct arena arena;
    if (json == nullptr)
        return format_json_check(record.body, why);
    if (!fits(record.body.size, why))
        return false;
    arena_init(&arena, SCHEMA_MEMORY_MAX);
    const struct json *value = format_json_read(&arena, record.body, why);
    if (value != nullptr)
        json_write(json, value, false);
    arena_deinit(&arena);
    return value != nullptr;
}

static bool encode(const void *parsed, struct slice message, const struct json *value,
                   struct buffer *out, struct buffer *why)
{
    (void)parsed;
    if (message.size > 0) {
        buffer_printf(why, "only a Protobuf schema has messages to choose from");
        return false;
    }
    json_write(out, value, false);
    return fits(out->size, why);
}

static struct slice record_name(const void *parsed, struct schema_record record)
{
    (void)record;
    const struct js_schema *s = parsed;
    const struct js_value *title = js_member(s->documents, SLICE("title"));
    return title != nullptr && title->kind == JSON_STRING ? title->text : SLICE_NULL;
}

const struct format JSON_SCHEMA_FORMAT = {.parse = parse,
                                          .print = print,
                                          .reads = reads,
                                          .reads_leniently = reads_leniently,
                                          .decode = decode,
                                          .encode = encode,
                                          .record_name = record_name};
