/* The names of types and members, and how messages show them. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/formats/avro/avro.h"

constexpr int EXCERPT_MAX = 120;
constexpr int DESCRIBED_MAX = 8;

struct slice avro_kind_name(enum avro_kind kind)
{
    static const char *const NAMES[] = {"null",   "boolean", "int",    "long",  "float",
                                        "double", "bytes",   "string", "array", "map",
                                        "union",  "record",  "enum",   "fixed"};
    return slice_from_text(NAMES[kind]);
}

enum avro_kind avro_kind_of(struct slice name)
{
    enum avro_kind kind = AVRO_NULL;
    while (kind < AVRO_UNDEFINED && !slice_equal(name, avro_kind_name(kind)))
        kind++;
    return kind;
}

struct slice avro_space(struct slice name)
{
    const uint8_t *dot = memrchr(name.data, '.', name.size);
    return slice_of(name.data, dot != nullptr ? (size_t)(dot - name.data) : 0);
}

struct slice avro_plain(struct slice name)
{
    const uint8_t *dot = memrchr(name.data, '.', name.size);
    return dot != nullptr ? slice_of(dot + 1, name.size - (size_t)(dot + 1 - name.data)) : name;
}

struct slice avro_text(const struct json *map, const char *key)
{
    const struct json *value = json_get(map, key);
    return value != nullptr && value->kind == JSON_STRING ? value->text : SLICE_NULL;
}

static int compare_name(const void *name, const void *member)
{
    return slice_compare(*(const struct slice *)name,
                         (*(const struct avro_member *const *)member)->name);
}

const struct avro_member *avro_member_find(const struct avro_type *t, struct slice name)
{
    const struct avro_member *const *found =
        bsearch(&name, t->by_name, t->count, sizeof(*found), compare_name);
    return found != nullptr ? *found : nullptr;
}

struct slice avro_excerpt(struct slice text)
{
    size_t size = MIN(text.size, EXCERPT_MAX);
    while (size > 0 && size < text.size && (text.data[size] & 0xc0) == 0x80)
        size--;
    return slice_of(text.data, size);
}

static void path_write(struct buffer *out, const struct avro_path *path)
{
    if (path->parent != nullptr)
        path_write(out, path->parent);
    else
        buffer_printf(out, slice_is_null(path->name) ? "item " : "field ");
    if (!slice_is_null(path->name))
        buffer_printf(out, "%s" SLICE_FMT, path->parent ? "." : "",
                      SLICE_ARG(avro_excerpt(path->name)));
    else if (path->index < 0)
        buffer_printf(out, "[]");
    else
        buffer_printf(out, "[%lld]", (long long)path->index);
}

bool avro_refuse(struct buffer *why, const struct avro_path *path, const char *fmt, ...)
{
    char text[4 * AVRO_NAME_MAX];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    if (path != nullptr)
        path_write(why, path);
    buffer_printf(why, "%s%s", path != nullptr ? ": " : "", text);
    return false;
}

void avro_describe(struct buffer *out, const struct avro_type *t)
{
    if (t->kind >= AVRO_RECORD)
        buffer_printf(out, SLICE_FMT " ", SLICE_ARG(avro_kind_name(t->kind)));
    buffer_append_slice(out, t->name);
    if (t->kind == AVRO_FIXED)
        buffer_printf(out, " of %zu bytes", t->count);
    if (t->kind != AVRO_UNION && t->kind != AVRO_ENUM)
        return;
    buffer_printf(out, " [");
    for (size_t i = 0; i < MIN(t->count, DESCRIBED_MAX); i++)
        buffer_printf(out, "%s" SLICE_FMT, i > 0 ? ", " : "", SLICE_ARG(t->members[i].name));
    buffer_printf(out, t->count > DESCRIBED_MAX ? ", ...]" : "]");
}

/* Serializers name the subject after the record, also if the schema is a union of records. */
static struct slice record_name(const void *parsed, struct schema_record record)
{
    const struct avro_type *t = avro_branch_of(parsed, record.body);
    return t->kind >= AVRO_RECORD ? t->name : SLICE_NULL;
}

const struct format AVRO_FORMAT = {
    .parse = avro_parse,
    .print = avro_print,
    .reads = avro_reads,
    .decode = avro_decode,
    .encode = avro_encode,
    .record_name = record_name,
};
