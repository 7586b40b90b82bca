/* Writes a file as a FileDescriptorProto. */
#include "proto/formats/protobuf/descriptor_internal.h"
#include "proto/formats/protobuf/model_internal.h"

static void put_messages(struct buffer *out, int32_t number, const struct pb_message *parent);

static struct pb_opened open_decl(struct buffer *out, int32_t number, const struct pb_decl *decl)
{
    struct pb_opened opened = pb_open(out, number, PB_WIRE_SIZED);
    pb_put_bytes(out, DECL_NAME, decl->name);
    return opened;
}

static void put_options(struct buffer *out, int32_t number, const struct pb_decl *decl)
{
    if (decl->options != nullptr && decl->options->bytes.size > 0)
        pb_put_bytes(out, number, decl->options->bytes);
}

static void put_type_name(struct buffer *out, int32_t number, struct slice full_name)
{
    struct pb_opened opened = pb_open(out, number, PB_WIRE_SIZED);
    buffer_printf(out, ".%.*s", SLICE_ARG(full_name));
    pb_close(out, opened);
}

static void put_default(struct buffer *out, const struct pb_field *f)
{
    struct pb_opened opened = pb_open(out, FIELD_DEFAULT, PB_WIRE_SIZED);
    if (f->type == PB_BYTES)
        pb_escape(out, f->canonical_default->text, true);
    else
        buffer_append_slice(out, f->canonical_default->text);
    pb_close(out, opened);
}

static void put_fields(struct buffer *out, int32_t number, struct pb_fields fields,
                       size_t oneofs_count)
{
    PB_FOR_EACH (f, fields) {
        struct pb_opened opened = open_decl(out, number, &f->decl);
        if (f->extend != nullptr)
            put_type_name(out, FIELD_EXTENDEE, f->extend->target.message->decl.full_name);
        pb_put_number(out, FIELD_NUMBER, f->number);
        pb_put_number(out, FIELD_LABEL, f->label == PB_NO_LABEL ? PB_OPTIONAL : f->label);
        pb_put_number(out, FIELD_TYPE, f->type);
        if (PB_TYPES[f->type].name == nullptr)
            put_type_name(out, FIELD_TYPE_NAME, pb_field_type_name(f));
        if (f->canonical_default != nullptr)
            put_default(out, f);
        put_options(out, FIELD_OPTIONS, &f->decl);
        if (f->oneof != nullptr)
            pb_put_number(out, FIELD_ONEOF, f->oneof->index);
        if (f->own_oneof != nullptr)
            pb_put_number(out, FIELD_ONEOF, (int64_t)oneofs_count++);
        if (f->written_json_name != nullptr && f->extend == nullptr)
            pb_put_bytes(out, FIELD_JSON_NAME, f->written_json_name->text);
        if (f->label == PB_OPTIONAL && f->decl.file->is_proto3)
            pb_put_number(out, FIELD_PROTO3_OPTIONAL, true);
        pb_close(out, opened);
    }
}

static void put_ranges(struct buffer *out, int32_t number, struct pb_ranges ranges, bool of_message)
{
    PB_FOR_EACH (range, ranges) {
        if (!slice_is_null(range->decl.name))
            continue;
        struct pb_opened opened = pb_open(out, number, PB_WIRE_SIZED);
        pb_put_number(out, RANGE_START, range->first);
        pb_put_number(out, RANGE_END,
                      of_message ? MIN(range->last, PB_NUMBER_MAX) + 1 : range->last);
        put_options(out, RANGE_OPTIONS, &range->decl);
        pb_close(out, opened);
    }
}

static void put_constant(struct buffer *out, const struct pb_constant *c)
{
    struct pb_opened opened = open_decl(out, ENUM_CONSTANT, &c->decl);
    pb_put_number(out, CONSTANT_NUMBER, c->number);
    put_options(out, CONSTANT_OPTIONS, &c->decl);
    pb_close(out, opened);
}

static void put_enum(struct buffer *out, int32_t number, const struct pb_enum *e)
{
    struct pb_opened opened = open_decl(out, number, &e->decl);
    /* A normalized text has negative values before the zero, which clients would refuse. */
    const struct pb_constant *zero = e->decl.file->is_proto3 ? pb_constant_find(e, 0) : nullptr;
    const struct pb_constant *first = zero ?: e->constants.items[0];
    put_constant(out, first);
    PB_FOR_EACH (c, e->constants)
        if (c != first)
            put_constant(out, c);
    put_options(out, ENUM_OPTIONS, &e->decl);
    put_ranges(out, ENUM_RESERVED_RANGE, e->reserved, false);
    PB_FOR_EACH (range, e->reserved)
        pb_put_bytes(out, ENUM_RESERVED_NAME, range->decl.name);
    pb_close(out, opened);
}

static void put_oneof(struct buffer *out, const struct pb_decl *decl)
{
    struct pb_opened opened = open_decl(out, MESSAGE_ONEOF, decl);
    put_options(out, ONEOF_OPTIONS, decl);
    pb_close(out, opened);
}

static void put_message(struct buffer *out, int32_t number, const struct pb_message *m)
{
    static const uint8_t MAP_ENTRY[] = {OPTION_MAP_ENTRY << 3, true};
    struct pb_opened opened = open_decl(out, number, &m->decl);
    put_fields(out, MESSAGE_FIELD, m->fields, m->oneofs.count);
    put_messages(out, MESSAGE_NESTED, m);
    PB_FOR_EACH (e, m->enums)
        put_enum(out, MESSAGE_ENUM, e);
    put_ranges(out, MESSAGE_EXTENSION_RANGE, m->extension_ranges, true);
    put_fields(out, MESSAGE_EXTENSION, m->extensions, 0);
    put_options(out, MESSAGE_OPTIONS, &m->decl);
    if (m->is_map_entry && m->implied)
        pb_put_bytes(out, MESSAGE_OPTIONS, slice_of(MAP_ENTRY, sizeof(MAP_ENTRY)));
    PB_FOR_EACH (oneof, m->oneofs)
        put_oneof(out, &oneof->decl);
    PB_FOR_EACH (f, m->fields)
        if (f->own_oneof != nullptr)
            put_oneof(out, f->own_oneof);
    put_ranges(out, MESSAGE_RESERVED_RANGE, m->reserved, true);
    PB_FOR_EACH (range, m->reserved)
        pb_put_bytes(out, MESSAGE_RESERVED_NAME, range->decl.name);
    pb_close(out, opened);
}

static void put_messages(struct buffer *out, int32_t number, const struct pb_message *parent)
{
    PB_FOR_EACH (m, parent->by_index[0])
        put_message(out, number, m);
}

static void put_service(struct buffer *out, const struct pb_service *service)
{
    struct pb_opened opened = open_decl(out, FILE_SERVICE, &service->decl);
    PB_FOR_EACH (method, service->methods) {
        struct pb_opened inner = open_decl(out, SERVICE_METHOD, &method->decl);
        for (int side = 0; side < 2; side++)
            put_type_name(out, METHOD_TYPES + side, method->targets[side].message->decl.full_name);
        put_options(out, METHOD_OPTIONS, &method->decl);
        for (int side = 0; side < 2; side++)
            if (method->streams[side])
                pb_put_number(out, METHOD_STREAMS + side, true);
        pb_close(out, inner);
    }
    put_options(out, SERVICE_OPTIONS, &service->decl);
    pb_close(out, opened);
}

void pb_print_descriptor(const struct pb_file *file, struct buffer *out)
{
    /* A schema has no file name. Clients get this one from Confluent's registry too. */
    pb_put_bytes(out, DECL_NAME, SLICE("default"));
    pb_put_bytes(out, FILE_PACKAGE, file->package);
    PB_FOR_EACH (import, file->imports)
        pb_put_bytes(out, FILE_IMPORT, import->path);
    put_messages(out, FILE_MESSAGE, &file->top);
    PB_FOR_EACH (e, file->top.enums)
        put_enum(out, FILE_ENUM, e);
    PB_FOR_EACH (service, file->services)
        put_service(out, service);
    put_fields(out, FILE_EXTENSION, file->top.extensions, 0);
    put_options(out, FILE_OPTIONS, &file->top.decl);
    for (size_t i = 0; i < file->imports.count; i++) {
        enum pb_import_kind kind = file->imports.items[i]->kind;
        if (kind != PB_PLAIN)
            pb_put_number(out, kind == PB_WEAK ? FILE_WEAK_IMPORT : FILE_PUBLIC_IMPORT, (int64_t)i);
    }
    pb_put_bytes(out, FILE_SYNTAX, file->syntax);
}
