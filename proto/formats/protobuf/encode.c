/*
 * Makes a record from JSON. Fields are written by their numbers, as Google's libraries do it, so
 * that a key has the same bytes and the same partition as an application's.
 */
#include <stdarg.h>
#include <stdio.h>

#include "proto/base/base64.h"
#include "proto/base/utf8.h"
#include "proto/formats/decimal.h"
#include "proto/formats/protobuf/record_internal.h"

struct encoder {
    const struct pb_schema *schema;
    const struct json *root;
    const struct json *type; /* its "@type", if that names the record's message; or NULL */
    struct buffer *out, *why;
    struct buffer bytes; /* from base64 */
    int depth;
};

static bool put_message(struct encoder *e, const struct pb_message *m, const struct json *value);

/* Appends the way from `at` down to `target`, such as .items[2].price. */
static bool path_find(const struct json *at, const struct json *target, struct buffer *out)
{
    size_t size = out->size, i = 0;
    for (const struct json *part = at->first; part != nullptr && at != target; part = part->next) {
        if (at->kind == JSON_LIST)
            buffer_printf(out, "[%zu]", i++);
        else
            buffer_printf(out, "%s%.*s", size > 0 ? "." : "", PB_ARG(part->key));
        if (path_find(part, target, out))
            return true;
        out->size = size;
    }
    return at == target;
}

PRINTF(3, 4) static bool refuse(struct encoder *e, const struct json *value, const char *fmt, ...)
{
    char reason[1024];
    va_list args;
    va_start(args, fmt);
    vsnprintf(reason, sizeof(reason), fmt, args);
    va_end(args);
    struct buffer text = {0};
    path_find(e->root, value, &text);
    buffer_printf(&text, "%s%s", text.size > 0 ? ": " : "", reason);
    text_show(e->why, buffer_slice(&text), false);
    buffer_deinit(&text);
    return false;
}

/* --- Scalars --- */

static bool has_text(const struct json *value)
{
    return value->kind == JSON_STRING || value->kind == JSON_NUMBER;
}

static bool integer_read(enum pb_type type, const struct json *value, uint64_t *bits)
{
    __int128 number;
    return has_text(value) && decimal_read_whole(value->text, &number) &&
           pb_integer_encode(type, number, bits);
}

/* In proto3 an enum takes numbers that it has no name for. */
static bool enum_read(const struct pb_enum *e, const struct json *value, uint64_t *bits)
{
    const struct pb_constant *c = has_text(value) ? pb_constant_named(e, value->text) : nullptr;
    *bits = c != nullptr ? (uint64_t)c->number : 0;
    if (c != nullptr || (e->is_null && value->kind == JSON_NULL))
        return true;
    return integer_read(PB_ENUM, value, bits) &&
           (e->decl.file->is_proto3 || pb_constant_find(e, (int32_t)*bits) != nullptr);
}

static bool bytes_read(struct encoder *e, const struct pb_field *f, const struct json *value,
                       struct pb_item *item)
{
    bool is_wrapped = !f->needs_utf8 && value->kind == JSON_MAP && json_count(value) == 1;
    const struct json *text = is_wrapped ? json_get(value, "base64") : value;
    bool is_base64 = is_wrapped || f->type == PB_BYTES;
    if (text == nullptr || text->kind != JSON_STRING ||
        (is_base64 && !base64_decode(text->text, &e->bytes)))
        return false;
    item->data = is_base64 ? e->bytes.data : text->text.data;
    item->value = is_base64 ? e->bytes.size : text->text.size;
    return true;
}

static bool scalar_read(struct encoder *e, const struct pb_field *f, const struct json *value,
                        struct pb_item *item)
{
    *item = (struct pb_item){.number = f->number, .wire = f->wire};
    if (f->wire == PB_WIRE_SIZED)
        return bytes_read(e, f, value, item);
    if (f->type == PB_ENUM)
        return enum_read(f->target.enumeration, value, &item->value);
    if (PB_TYPES[f->type].bits > 0)
        return integer_read(f->type, value, &item->value);
    if (f->type == PB_BOOL) {
        item->value = value->kind == JSON_TRUE;
        return value->kind == JSON_TRUE || value->kind == JSON_FALSE;
    }
    double number = 0;
    bool valid = format_real_read(value, f->type == PB_FLOAT, &number);
    item->value = pb_real_encode(f->type, number);
    return valid;
}

static bool refuse_scalar(struct encoder *e, const struct pb_field *f, const struct json *value)
{
    if (f->type == PB_ENUM)
        return refuse(e, value, "expected a value of the enum %.*s, such as \"%.*s\"",
                      PB_ARG(pb_field_type_name(f)),
                      PB_ARG(f->target.enumeration->constants.items[0]->decl.name));
    if (f->type == PB_BOOL)
        return refuse(e, value, "expected true or false");
    if (f->wire == PB_WIRE_SIZED)
        return refuse(e, value, "expected a string%s", f->type == PB_BYTES ? " in base64" : "");
    return refuse(e, value, "expected a %snumber that fits the type %s",
                  PB_TYPES[f->type].bits > 0 ? "whole " : "", PB_TYPES[f->type].name);
}

/* --- Fields --- */

static bool put_value(struct encoder *e, const struct pb_field *f, const struct json *value,
                      bool also_zero)
{
    if (f->target.message != nullptr) {
        struct pb_opened opened = pb_open(e->out, f->number, f->wire);
        bool valid = put_message(e, f->target.message, value);
        pb_close(e->out, opened);
        return valid;
    }
    struct pb_item item;
    if (!scalar_read(e, f, value, &item))
        return refuse_scalar(e, f, value);
    if (f->packed)
        pb_put_value(e->out, item);
    else if (also_zero || item.value != 0)
        pb_put(e->out, item);
    return true;
}

static bool put_entry(struct encoder *e, const struct pb_field *f, const struct json *value)
{
    struct pb_field *const *parts = f->target.message->by_number.items;
    struct json key = {.kind = JSON_STRING, .text = value->key};
    if (parts[0]->type == PB_BOOL && slice_equals_text(key.text, "true"))
        key.kind = JSON_TRUE;
    if (parts[0]->type == PB_BOOL && slice_equals_text(key.text, "false"))
        key.kind = JSON_FALSE;
    struct pb_item item;
    if (!scalar_read(e, parts[0], &key, &item))
        return refuse(e, value, "expected a key of the type %s", PB_TYPES[parts[0]->type].name);
    struct pb_opened opened = pb_open(e->out, f->number, PB_WIRE_SIZED);
    pb_put(e->out, item);
    bool valid = put_value(e, parts[1], value, true);
    pb_close(e->out, opened);
    return valid;
}

static bool put_field(struct encoder *e, const struct pb_field *f, const struct json *value)
{
    if (f->label != PB_REPEATED)
        return put_value(e, f, value, f->has_presence);
    /* A map whose keys are not UTF-8 is the list of its entries. */
    bool has_keys = pb_is_map(f) &&
                    (value->kind != JSON_LIST || f->target.message->by_number.items[0]->needs_utf8);
    if (value->kind != (has_keys ? JSON_MAP : JSON_LIST))
        return refuse(e, value, "expected %s", has_keys ? "an object" : "a list");
    struct pb_opened packed = {0};
    if (f->packed && value->first != nullptr)
        packed = pb_open(e->out, f->number, PB_WIRE_SIZED);
    for (const struct json *part = value->first; part != nullptr; part = part->next)
        if (!(has_keys ? put_entry(e, f, part) : put_value(e, f, part, true)))
            return false;
    if (packed.number != 0)
        pb_close(e->out, packed);
    return true;
}

/* --- Messages --- */

struct member {
    const struct pb_field *field;
    const struct json *value;
    int64_t slot; /* the same for those that exclude each other */
};

ORDER_BY_TWO(by_slot, struct member, slot, field->number)
ORDER_BY(by_number, struct member, field->number)

/* Elsewhere null means that the field is not set. */
static bool takes_null(const struct pb_field *f)
{
    const struct pb_known *known = f->type == PB_MESSAGE ? f->target.message->known : nullptr;
    return f->label != PB_REPEATED && ((known != nullptr && known->form == PB_AS_VALUE) ||
                                       (f->type == PB_ENUM && f->target.enumeration->is_null));
}

static bool put_members(struct encoder *e, struct member *members, size_t count)
{
    qsort(members, count, sizeof(*members), by_slot);
    for (const struct member *at = members + 1; at < members + count; at++)
        if (at->slot == at[-1].slot)
            return refuse(e, at->value, "it is %s as \"%.*s\"; give only one of them",
                          at->field == at[-1].field ? "the same field" : "in the same oneof",
                          PB_ARG(at[-1].value->key));
    qsort(members, count, sizeof(*members), by_number);
    FOR_EACH (member, members, count)
        if (!put_field(e, member->field, member->value))
            return false;
    return true;
}

static bool put_fields(struct encoder *e, const struct pb_message *m, const struct json *object,
                       const struct json *except)
{
    if (object->kind != JSON_MAP)
        return refuse(e, object, "expected an object for %.*s", PB_ARG(m->decl.full_name));
    struct member *members = mem_alloc((json_count(object) + 1) * sizeof(*members));
    size_t count = 0;
    bool valid = true;
    for (const struct json *value = object->first; value != nullptr && valid; value = value->next) {
        const struct pb_field *f = pb_field_named(m, value->key);
        if (value == except)
            continue;
        if (f == nullptr)
            valid = refuse(e, value, "%.*s has no such field", PB_ARG(m->decl.full_name));
        else if (value->kind != JSON_NULL || takes_null(f))
            members[count++] =
                (struct member){f, value, f->oneof ? f->oneof->number_min : f->number};
    }
    valid = valid && put_members(e, members, count);
    free(members);
    return valid;
}

/* Finds what only the whole shows, such as a missing field. */
static bool check_from(struct encoder *e, const struct pb_message *m, size_t position)
{
    struct pb_check check = {0};
    if (pb_check(&check, m, slice_of(e->out->data + position, e->out->size - position), e->depth))
        return true;
    pb_check_explain(&check, e->why);
    return false;
}

static bool put_any(struct encoder *e, const struct json *object, const struct json *url)
{
    const struct pb_message *m = has_text(url) ? pb_any_type(e->schema, url->text) : nullptr;
    if (m == nullptr)
        return refuse(e, url, "the schema has no such message; give type_url and value instead");
    const struct json *value =
        m->known && json_count(object) == 2 ? json_get(object, "value") : nullptr;
    pb_put_bytes(e->out, 1, url->text);
    size_t without_value = e->out->size;
    struct pb_opened opened = pb_open(e->out, 2, PB_WIRE_SIZED);
    bool valid = (value != nullptr ? put_message(e, m, value) : put_fields(e, m, object, url)) &&
                 check_from(e, m, opened.position);
    if (e->out->size == opened.position)
        e->out->size = without_value;
    else
        pb_close(e->out, opened);
    return valid;
}

static bool is_wrapped_as(const struct json *value, const char *full_name)
{
    const struct json *only = value->kind == JSON_MAP ? value->first : nullptr;
    return only != nullptr && only->next == nullptr && only->key.size > 0 &&
           only->key.data[0] == '@' &&
           slice_equals_text(slice_of(only->key.data + 1, only->key.size - 1), full_name);
}

/* An object with the message's fields is also taken, unless objects mean something else. */
static bool put_known(struct encoder *e, const struct pb_message *m, const struct json *value)
{
    static const int32_t NUMBERS[] = {[JSON_NULL] = 1,  [JSON_NUMBER] = 2, [JSON_STRING] = 3,
                                      [JSON_FALSE] = 4, [JSON_TRUE] = 4,   [JSON_MAP] = 5,
                                      [JSON_LIST] = 6};
    const struct pb_known *known = m->known;
    bool is_object = value->kind == JSON_MAP;
    const struct json *type = is_object ? json_get(value, "@type") : nullptr;
    if (pb_takes_any_object(known) && is_wrapped_as(value, known->full_name))
        return put_fields(e, m, value->first, nullptr);
    bool is_list = is_wrapped_as(value, "google.protobuf.ListValue");
    if (known->form == PB_AS_VALUE)
        return put_field(e, pb_field_find(m, NUMBERS[is_list ? JSON_LIST : value->kind]), value);
    if (known->form == PB_AS_FIELD && (!is_object || known->repeated))
        return put_field(e, pb_field_find(m, 1), value);
    if (known->form == PB_AS_TEXT && !is_object)
        return (has_text(value) && known->parse(value->text, e->out)) ||
               refuse(e, value, "expected %s", known->expected);
    if (known->form == PB_AS_ANY && type != nullptr)
        return put_any(e, value, type);
    return put_fields(e, m, value, nullptr);
}

static bool put_message(struct encoder *e, const struct pb_message *m, const struct json *value)
{
    if (e->depth > SCHEMA_DEPTH_MAX)
        return refuse(e, e->root, "the record is nested deeper than %d levels", SCHEMA_DEPTH_MAX);
    e->depth++;
    bool valid = m->known != nullptr ? put_known(e, m, value) : put_fields(e, m, value, e->type);
    e->depth--;
    if (valid && e->out->size > SCHEMA_OUTPUT_MAX)
        return refuse(e, e->root, "the record has more than %d bytes", SCHEMA_OUTPUT_MAX);
    return valid;
}

/* The name may lack the package. Indexes can only name a message of the schema's own file. */
static const struct pb_message *message_find(struct encoder *e, struct slice name)
{
    const struct pb_file *file = e->schema->file;
    const struct pb_message *m =
        file->top.nested.count > 0 ? file->top.by_index[0].items[0] : nullptr;
    if (name.size > 0) {
        size_t dot = name.data[0] == '.';
        buffer_printf(&e->bytes, "%.*s.%.*s", SLICE_ARG(file->package), SLICE_ARG(name));
        m = pb_message_find(e->schema, buffer_slice(&e->bytes))
                ?: pb_message_find(e->schema, slice_of(name.data + dot, name.size - dot));
        buffer_clear(&e->bytes);
    }
    if (m != nullptr && m->decl.file == file && !m->is_map_entry)
        return m;
    refuse(e, e->root, "the schema has no message%s%.*s", name.size > 0 ? " " : "", PB_ARG(name));
    for (size_t i = 0; i < file->top.nested.count && i < 10; i++)
        buffer_printf(e->why, "%s%.*s", i == 0 ? "; try " : ", ",
                      PB_ARG(file->top.nested.items[i]->decl.name));
    return nullptr;
}

/* A record that is copied to a schema without its "@type" needs the name of another message. */
static const struct pb_message *message_choose(struct encoder *e, struct slice name)
{
    const struct pb_message *given = message_find(e, name);
    const struct json *type = e->root->kind == JSON_MAP ? json_get(e->root, "@type") : nullptr;
    if (given == nullptr || type == nullptr || type->kind != JSON_STRING ||
        given->known != nullptr || pb_field_named(given, type->key) != nullptr)
        return given;
    e->type = type;
    const struct pb_message *own = pb_message_find(e->schema, type->text);
    if (name.size > 0 && (own == nullptr || own->decl.file != e->schema->file))
        return given;
    return message_find(e, type->text);
}

bool pb_encode(const void *parsed, struct slice message, const struct json *value,
               struct buffer *out, struct buffer *why)
{
    struct encoder e = {.schema = parsed, .root = value, .out = out, .why = why};
    const struct pb_message *m = message_choose(&e, message);
    if (m != nullptr)
        pb_indexes_write(m, out);
    size_t position = out->size;
    bool valid = m != nullptr && put_message(&e, m, value) && check_from(&e, m, position);
    buffer_deinit(&e.bytes);
    return valid;
}
