/* Reads a FileDescriptorProto. What it does not know, such as comments, is skipped. */
#include "proto/formats/protobuf/descriptor_internal.h"
#include "proto/formats/protobuf/tokens_internal.h"

static const struct pb_place NOWHERE;

static void malformed(struct pb_build *b)
{
    pb_fail(b, NOWHERE, "the schema is neither .proto text nor a FileDescriptorProto in base64");
}

/* Takes items off `rest` until one has the number. */
static bool next_item(struct pb_build *b, struct slice *rest, int32_t number, struct pb_item *item)
{
    while (rest->size > 0 && !b->failed) {
        if (!pb_take(rest, item))
            malformed(b);
        else if (item->number == number)
            return true;
    }
    return false;
}

static bool next_part(struct pb_build *b, struct slice *rest, int32_t number, struct slice *part)
{
    struct pb_item item;
    if (!next_item(b, rest, number, &item))
        return false;
    if (item.wire != PB_WIRE_SIZED) {
        malformed(b);
        return false;
    }
    *part = pb_item_bytes(item);
    return true;
}

#define PB_FOR_EACH_PART(part, b, bytes, number)                                                   \
    for (struct slice part, part##_rest = (bytes); next_part(b, &part##_rest, number, &part);)

static struct slice text_of(struct pb_build *b, struct slice bytes, int32_t number)
{
    struct slice last = SLICE_NULL;
    PB_FOR_EACH_PART (part, b, bytes, number)
        last = part;
    return last;
}

static int32_t number_of(struct pb_build *b, struct slice bytes, int32_t number, int32_t otherwise)
{
    for (struct pb_item item; next_item(b, &bytes, number, &item);) {
        if (item.wire != PB_WIRE_VARINT)
            malformed(b);
        otherwise = (int32_t)item.value;
    }
    return otherwise;
}

static void read_options(struct pb_build *b, struct slice bytes, int32_t number,
                         struct pb_decl *decl)
{
    PB_FOR_EACH_PART (part, b, bytes, number)
        buffer_append_slice(&b->text, part);
    if (b->text.size > 0)
        pb_options_of(b, decl)->bytes = pb_keep_text(b);
}

static void *read_decl(struct pb_build *b, struct slice bytes, size_t size, enum pb_kind kind,
                       int32_t options_number)
{
    struct pb_decl *decl = pb_decl_new(b, size, kind, NOWHERE);
    decl->name = text_of(b, bytes, DECL_NAME);
    read_options(b, bytes, options_number, decl);
    return decl;
}

static struct pb_option *as_option(struct pb_build *b, const char *name, struct slice text,
                                   enum pb_shape shape)
{
    if (slice_is_null(text))
        return nullptr;
    struct pb_option *o = pb_new(b, sizeof(*o));
    *o = (struct pb_option){.name = slice_from_text(name), .text = text, .shape = shape};
    return o;
}

static void read_default(struct pb_build *b, struct slice text, struct pb_field *f)
{
    if (f->type == PB_BYTES && text.size > 0) {
        if (!pb_unescape(text, &b->text))
            malformed(b);
        text = pb_keep_text(b);
    }
    bool quoted = PB_TYPES[f->type].family == PB_BYTES;
    f->written_default = as_option(b, "default", text, quoted ? PB_QUOTED : PB_WORD);
}

/* A descriptor says "optional" also where the text has no label. */
static void read_label_and_oneof(struct pb_build *b, struct slice bytes, struct pb_message *m,
                                 struct pb_field *f)
{
    int32_t oneof = number_of(b, bytes, FIELD_ONEOF, -1);
    f->label = (enum pb_label)number_of(b, bytes, FIELD_LABEL, PB_OPTIONAL);
    if (f->label < PB_OPTIONAL || f->label > PB_REPEATED ||
        (oneof != -1 && ((size_t)oneof >= m->oneofs.count || f->extend != nullptr)))
        malformed(b);
    if (number_of(b, bytes, FIELD_PROTO3_OPTIONAL, 0) != 0 || b->failed)
        return;
    if (oneof != -1) {
        f->oneof = m->oneofs.items[oneof];
        PB_PUSH(b->arena, f->oneof->fields, f);
    }
    if (f->label == PB_OPTIONAL && (f->oneof != nullptr || b->file->is_proto3))
        f->label = PB_NO_LABEL;
}

static void read_field(struct pb_build *b, struct slice bytes, struct pb_message *m,
                       enum pb_kind kind)
{
    struct pb_field *f = read_decl(b, bytes, sizeof(*f), kind, FIELD_OPTIONS);
    struct pb_fields *list = kind == PB_IS_EXTENSION ? &m->extensions : &m->fields;
    PB_PUSH(b->arena, *list, f);
    f->number = number_of(b, bytes, FIELD_NUMBER, 0);
    f->type = (enum pb_type)number_of(b, bytes, FIELD_TYPE, PB_NAMED);
    if (f->type >= PB_TYPES_COUNT) {
        malformed(b);
        return;
    }
    f->target.written = text_of(b, bytes, FIELD_TYPE_NAME);
    if (kind == PB_IS_EXTENSION) {
        f->extend = pb_new(b, sizeof(*f->extend));
        f->extend->order = f->decl.order;
        f->extend->target.written = text_of(b, bytes, FIELD_EXTENDEE);
    } else {
        struct slice json_name = text_of(b, bytes, FIELD_JSON_NAME);
        f->written_json_name = as_option(b, "json_name", json_name, PB_QUOTED);
    }
    read_default(b, text_of(b, bytes, FIELD_DEFAULT), f);
    read_label_and_oneof(b, bytes, m, f);
}

static struct pb_range *add_range(struct pb_build *b, struct pb_ranges *list)
{
    struct pb_range *range = pb_decl_new(b, sizeof(*range), PB_IS_RANGE, NOWHERE);
    range->reserved = true;
    PB_PUSH(b->arena, *list, range);
    return range;
}

static struct pb_range *read_range(struct pb_build *b, struct slice bytes, struct pb_ranges *list,
                                   bool of_message)
{
    struct pb_range *range = add_range(b, list);
    range->first = number_of(b, bytes, RANGE_START, 0);
    range->last = number_of(b, bytes, RANGE_END, 0);
    if (of_message && range->last > 0)
        range->last = MIN(range->last - 1, PB_NUMBER_MAX);
    return range;
}

static void read_enum(struct pb_build *b, struct slice bytes, struct pb_message *m)
{
    struct pb_enum *e = read_decl(b, bytes, sizeof(*e), PB_IS_ENUM, ENUM_OPTIONS);
    PB_PUSH(b->arena, m->enums, e);
    PB_FOR_EACH_PART (part, b, bytes, ENUM_CONSTANT) {
        struct pb_constant *c = read_decl(b, part, sizeof(*c), PB_IS_CONSTANT, CONSTANT_OPTIONS);
        c->number = number_of(b, part, CONSTANT_NUMBER, 0);
        PB_PUSH(b->arena, e->constants, c);
    }
    PB_FOR_EACH_PART (part, b, bytes, ENUM_RESERVED_RANGE)
        read_range(b, part, &e->reserved, false);
    PB_FOR_EACH_PART (part, b, bytes, ENUM_RESERVED_NAME)
        add_range(b, &e->reserved)->decl.name = part;
}

static void read_fields(struct pb_build *b, struct slice bytes, struct pb_message *m)
{
    PB_FOR_EACH_PART (part, b, bytes, MESSAGE_ONEOF) {
        struct pb_oneof *oneof = read_decl(b, part, sizeof(*oneof), PB_IS_ONEOF, ONEOF_OPTIONS);
        PB_PUSH(b->arena, m->oneofs, oneof);
    }
    PB_FOR_EACH_PART (part, b, bytes, MESSAGE_FIELD)
        read_field(b, part, m, PB_IS_FIELD);
    /* The oneofs that stand for `optional` have stayed empty. */
    size_t count = 0;
    PB_FOR_EACH (oneof, m->oneofs)
        if (oneof->fields.count > 0)
            m->oneofs.items[count++] = oneof;
    m->oneofs.count = count;
}

static void read_message(struct pb_build *b, struct slice bytes, struct pb_message *parent,
                         int depth)
{
    if (!pb_may_nest(b, NOWHERE, depth))
        return;
    struct pb_message *m = read_decl(b, bytes, sizeof(*m), PB_IS_MESSAGE, MESSAGE_OPTIONS);
    PB_PUSH(b->arena, parent->nested, m);
    read_fields(b, bytes, m);
    PB_FOR_EACH_PART (part, b, bytes, MESSAGE_NESTED)
        read_message(b, part, m, depth + 1);
    PB_FOR_EACH_PART (part, b, bytes, MESSAGE_ENUM)
        read_enum(b, part, m);
    PB_FOR_EACH_PART (part, b, bytes, MESSAGE_EXTENSION)
        read_field(b, part, m, PB_IS_EXTENSION);
    PB_FOR_EACH_PART (part, b, bytes, MESSAGE_EXTENSION_RANGE) {
        struct pb_range *range = read_range(b, part, &m->extension_ranges, true);
        range->reserved = false;
        read_options(b, part, RANGE_OPTIONS, &range->decl);
    }
    PB_FOR_EACH_PART (part, b, bytes, MESSAGE_RESERVED_RANGE)
        read_range(b, part, &m->reserved, true);
    PB_FOR_EACH_PART (part, b, bytes, MESSAGE_RESERVED_NAME)
        add_range(b, &m->reserved)->decl.name = part;
}

static void read_service(struct pb_build *b, struct slice bytes)
{
    struct pb_service *s = read_decl(b, bytes, sizeof(*s), PB_IS_SERVICE, SERVICE_OPTIONS);
    PB_PUSH(b->arena, b->file->services, s);
    PB_FOR_EACH_PART (part, b, bytes, SERVICE_METHOD) {
        struct pb_method *m = read_decl(b, part, sizeof(*m), PB_IS_METHOD, METHOD_OPTIONS);
        PB_PUSH(b->arena, s->methods, m);
        for (int side = 0; side < 2; side++) {
            m->targets[side].written = text_of(b, part, METHOD_TYPES + side);
            m->streams[side] = number_of(b, part, METHOD_STREAMS + side, 0) != 0;
        }
    }
}

static void mark_imports(struct pb_build *b, struct slice bytes, int32_t number,
                         enum pb_import_kind kind)
{
    for (struct pb_item item; next_item(b, &bytes, number, &item);) {
        /* One varint is read like a packed list of them. */
        struct slice list = slice_of(item.data, (size_t)(bytes.data - item.data));
        for (uint64_t index; list.size > 0 && !b->failed;) {
            if (pb_take_varint(&list, &index) && index < b->file->imports.count)
                b->file->imports.items[index]->kind = kind;
            else
                malformed(b);
        }
    }
}

void pb_parse_descriptor(struct pb_build *b, struct slice bytes)
{
    struct pb_file *file = b->file;
    struct slice name = text_of(b, bytes, DECL_NAME), syntax = text_of(b, bytes, FILE_SYNTAX);
    struct slice package = text_of(b, bytes, FILE_PACKAGE);
    if (name.size > 0 && name.data[0] == (DECL_NAME << 3 | PB_WIRE_SIZED))
        pb_fail(b, NOWHERE, "this is a FileDescriptorSet; send one of its files, or .proto text");
    if (syntax.size > 0)
        pb_set_syntax(b, NOWHERE, syntax);
    file->is_descriptor = true;
    file->package = package.size > 0 ? package : SLICE_NULL;
    read_options(b, bytes, FILE_OPTIONS, &file->top.decl);
    PB_FOR_EACH_PART (part, b, bytes, FILE_IMPORT) {
        struct pb_import *import = pb_new(b, sizeof(*import));
        import->path = part;
        PB_PUSH(b->arena, file->imports, import);
    }
    mark_imports(b, bytes, FILE_WEAK_IMPORT, PB_WEAK);
    mark_imports(b, bytes, FILE_PUBLIC_IMPORT, PB_PUBLIC);
    PB_FOR_EACH_PART (part, b, bytes, FILE_MESSAGE)
        read_message(b, part, &file->top, 1);
    PB_FOR_EACH_PART (part, b, bytes, FILE_ENUM)
        read_enum(b, part, &file->top);
    PB_FOR_EACH_PART (part, b, bytes, FILE_EXTENSION)
        read_field(b, part, &file->top, PB_IS_EXTENSION);
    PB_FOR_EACH_PART (part, b, bytes, FILE_SERVICE)
        read_service(b, part);
}
