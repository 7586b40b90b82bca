/*
 * Writes a file as .proto text. A schema's GUID is the checksum of this text, so order, blanks and
 * empty lines are those of Confluent's registry, and must not change.
 */
#include "proto/formats/protobuf/model_internal.h"

struct printer {
    struct buffer *out;
    struct arena arena; /* for sorted lists */
    bool normalized;
    bool canonical; /* full names and canonical options; a descriptor has no others */
    int depth;
};

PB_ORDER(options_by_name, pb_option, name)
PB_ORDER(fields_by_number, pb_field, number)
PB_ORDER(fields_by_extended, pb_field, extend->target_order)
PB_ORDER(oneofs_by_number, pb_oneof, number_min)
PB_ORDER(constants_by_number, pb_constant, number)
PB_ORDER(ranges_by_first, pb_range, first)
PB_ORDER(ranges_by_name, pb_range, decl.name)
PB_ORDER(imports_by_path, pb_import, path)
PB_ORDER(imports_by_kind, pb_import, kind)

#define SORT(p, list, order) PB_SORT(&(p)->arena, list, list, order)

static void print_body(struct printer *p, const struct pb_message *m);
static void print_option(struct printer *p, const struct pb_option *o, bool in_braces);

/* Returns the output, with the indentation if a line begins. */
static struct buffer *indented(struct printer *p)
{
    if (p->depth > 0 && p->out->data[p->out->size - 1] == '\n')
        buffer_printf(p->out, "%*s", 2 * p->depth, "");
    return p->out;
}

static void put(struct printer *p, const char *text)
{
    buffer_append(indented(p), text, strlen(text));
}

static void put_name(struct printer *p, const char *before, struct slice name, const char *after)
{
    put(p, before);
    buffer_append_slice(p->out, name);
    put(p, after);
}

static void put_quoted(struct printer *p, struct slice text)
{
    put(p, "\"");
    pb_escape(p->out, text, false);
    put(p, "\"");
}

/* A section that is not empty begins with a line break. After a brace that ends the line; otherwise
 * it makes an empty line, which is indented like the brace's line. */
static void section(struct printer *p, size_t count)
{
    p->depth--;
    if (count > 0)
        put(p, "\n");
    p->depth++;
}

static void open_block(struct printer *p, const char *text)
{
    put(p, text);
    p->depth++;
}

static void close_block(struct printer *p, const char *text)
{
    p->depth--;
    put(p, text);
}

/* --- Options --- */

static void print_parts(struct printer *p, struct pb_parts parts, bool in_braces)
{
    if (p->normalized)
        SORT(p, parts, options_by_name);
    open_block(p, in_braces ? "{\n" : "[\n");
    for (size_t i = 0; i < parts.count; i++) {
        print_option(p, parts.items[i], in_braces);
        put(p, i + 1 < parts.count ? ",\n" : "\n");
    }
    close_block(p, in_braces ? "}" : "]");
}

static void print_brackets(struct printer *p, struct pb_parts parts)
{
    if (parts.count != 1) {
        print_parts(p, parts, false);
        return;
    }
    put(p, "[");
    print_option(p, parts.items[0], false);
    put(p, "]");
}

static void print_option(struct printer *p, const struct pb_option *o, bool in_braces)
{
    if (o->custom)
        put_name(p, in_braces ? "[" : "(", o->name, in_braces ? "]" : ")");
    else
        put_name(p, "", o->name, "");
    if (o->name.size > 0)
        put(p, o->shape == PB_PATH ? "." : in_braces ? ": " : " = ");

    if (o->shape == PB_WORD)
        put_name(p, "", o->text, "");
    else if (o->shape == PB_QUOTED)
        put_quoted(p, o->text);
    else if (o->shape == PB_BRACES)
        print_parts(p, o->parts, true);
    else if (o->shape == PB_PATH || (in_braces && p->normalized && o->parts.count == 1))
        print_option(p, o->parts.items[0], false);
    else if (in_braces)
        print_parts(p, o->parts, false);
    else
        print_brackets(p, o->parts);
}

static struct pb_parts options_of(const struct printer *p, const struct pb_decl *decl)
{
    if (decl->options == nullptr)
        return (struct pb_parts){0};
    return p->canonical ? decl->options->canonical.parts : decl->options->written.parts;
}

static void print_statements(struct printer *p, struct pb_parts options)
{
    if (p->normalized)
        SORT(p, options, options_by_name);
    PB_FOR_EACH (o, options) {
        put(p, "option ");
        print_option(p, o, false);
        put(p, ";\n");
    }
}

static void print_options_section(struct printer *p, const struct pb_decl *decl)
{
    section(p, options_of(p, decl).count);
    print_statements(p, options_of(p, decl));
}

static void print_options_behind(struct printer *p, struct pb_parts options)
{
    if (options.count > 0) {
        put(p, " ");
        print_brackets(p, options);
    }
}

/* --- Fields --- */

static void print_target(struct printer *p, const struct pb_target *target)
{
    const struct pb_decl *decl =
        target->message != nullptr ? &target->message->decl : &target->enumeration->decl;
    put_name(p, p->canonical ? "." : "", p->canonical ? decl->full_name : target->written, "");
}

static void print_type(struct printer *p, const struct pb_field *f)
{
    if (PB_TYPES[f->type].name != nullptr)
        put(p, PB_TYPES[f->type].name);
    else
        print_target(p, &f->target);
}

static bool is_printed_by_owner(const struct printer *p, const struct pb_message *m)
{
    return m->implied || (p->normalized && m->owner != nullptr);
}

static void print_field_options(struct printer *p, const struct pb_field *f)
{
    struct pb_parts options = {0}, declared = options_of(p, &f->decl);
    PB_FOR_EACH (o, declared)
        PB_PUSH(&p->arena, options, o);
    if (f->written_default != nullptr)
        PB_PUSH(&p->arena, options, p->canonical ? f->canonical_default : f->written_default);
    /* Some compilers write the usual JSON name of every field into a descriptor. */
    if (p->normalized ? f->has_own_json_name : f->written_json_name != nullptr)
        PB_PUSH(&p->arena, options, f->written_json_name);
    print_options_behind(p, options);
}

static void print_field(struct printer *p, const struct pb_field *f)
{
    static const char *const LABELS[] = {"", "optional ", "required ", "repeated "};
    const struct pb_message *m = f->target.message;
    if (f->type == PB_GROUP) {
        put(p, LABELS[f->label]);
        put_name(p, "group ", m->decl.name, " = ");
    } else if (m != nullptr && m->owner == f && is_printed_by_owner(p, m)) {
        put(p, "map<");
        print_type(p, m->by_number.items[0]);
        put(p, ", ");
        print_type(p, m->by_number.items[1]);
        put_name(p, "> ", f->decl.name, " = ");
    } else {
        put(p, LABELS[f->label]);
        print_type(p, f);
        put_name(p, " ", f->decl.name, " = ");
    }
    pb_integer_print(p->out, f->number);
    print_field_options(p, f);
    if (f->type == PB_GROUP)
        print_body(p, m);
    else
        put(p, ";\n");
}

/* Prints those that belong to `oneof`, or to none: either the groups, or the others. */
static void print_fields(struct printer *p, struct pb_fields all, const struct pb_oneof *oneof,
                         bool groups)
{
    struct pb_fields fields = {0};
    PB_FOR_EACH (f, all)
        if (f->oneof == oneof && (f->type == PB_GROUP) == groups)
            PB_PUSH(&p->arena, fields, f);
    if (p->normalized)
        SORT(p, fields, fields_by_number);
    section(p, fields.count);
    PB_FOR_EACH (f, fields)
        print_field(p, f);
}

static void print_oneofs(struct printer *p, const struct pb_message *m)
{
    PB_LIST(pb_oneof) oneofs = {m->oneofs.items, m->oneofs.count};
    if (p->normalized)
        SORT(p, oneofs, oneofs_by_number);
    section(p, oneofs.count);
    PB_FOR_EACH (oneof, oneofs) {
        put_name(p, "oneof ", oneof->decl.name, "");
        open_block(p, " {");
        print_options_section(p, &oneof->decl);
        print_fields(p, oneof->fields, oneof, false);
        print_fields(p, oneof->fields, oneof, true);
        close_block(p, "}\n");
    }
}

static bool share_block(const struct printer *p, const struct pb_field *a, const struct pb_field *b)
{
    return p->canonical ? a->extend->target_order == b->extend->target_order
                        : a->extend == b->extend;
}

static void print_extensions(struct printer *p, struct pb_fields fields)
{
    if (p->normalized)
        SORT(p, fields, fields_by_number);
    if (p->canonical)
        SORT(p, fields, fields_by_extended);
    section(p, fields.count);
    for (size_t i = 0; i < fields.count;) {
        const struct pb_field *first = fields.items[i];
        put(p, "extend ");
        print_target(p, &first->extend->target);
        open_block(p, " {\n");
        while (i < fields.count && share_block(p, first, fields.items[i]))
            print_field(p, fields.items[i++]);
        close_block(p, "}\n");
    }
}

/* --- Messages and enums --- */

static void print_range(struct printer *p, const struct pb_range *range, int32_t max)
{
    if (!slice_is_null(range->decl.name))
        put_quoted(p, range->decl.name);
    else if (range->first == range->last && (p->normalized || !range->has_to))
        buffer_printf(p->out, "%d", range->first);
    else if (range->last == max)
        buffer_printf(p->out, "%d to max", range->first);
    else
        buffer_printf(p->out, "%d to %d", range->first, range->last);
}

static void print_ranges(struct printer *p, struct pb_ranges ranges, int32_t max)
{
    if (p->normalized) {
        SORT(p, ranges, ranges_by_first);
        SORT(p, ranges, ranges_by_name);
    }
    section(p, ranges.count);
    for (size_t i = 0; i < ranges.count;) {
        const struct pb_range *first = ranges.items[i++];
        put(p, first->reserved ? "reserved " : "extensions ");
        print_range(p, first, max);
        while (i < ranges.count && ranges.items[i]->continues && !p->normalized) {
            put(p, ", ");
            print_range(p, ranges.items[i++], max);
        }
        print_options_behind(p, options_of(p, &first->decl));
        put(p, ";\n");
    }
}

static void print_enum(struct printer *p, const struct pb_enum *e)
{
    PB_LIST(pb_constant) constants = {e->constants.items, e->constants.count};
    if (p->normalized)
        PB_SORT(&p->arena, constants, e->by_name, constants_by_number);
    put_name(p, "enum ", e->decl.name, "");
    open_block(p, e->reserved.count > 0 ? " {" : " {\n");
    print_ranges(p, e->reserved, INT32_MAX);
    print_statements(p, options_of(p, &e->decl));
    PB_FOR_EACH (c, constants) {
        put_name(p, "", c->decl.name, " = ");
        pb_integer_print(p->out, c->number);
        print_options_behind(p, options_of(p, &c->decl));
        put(p, ";\n");
    }
    close_block(p, "}\n");
}

/* Messages are never sorted, since records name them by their position. */
static void print_types(struct printer *p, const struct pb_message *m)
{
    PB_LIST(pb_message) messages = {0};
    PB_FOR_EACH (nested, m->nested)
        if (!is_printed_by_owner(p, nested))
            PB_PUSH(&p->arena, messages, nested);
    section(p, messages.count + m->enums.count);
    PB_FOR_EACH (nested, messages) {
        put_name(p, "message ", nested->decl.name, "");
        print_body(p, nested);
    }
    PB_FOR_EACH (e, m->enums)
        print_enum(p, e);
}

static void print_body(struct printer *p, const struct pb_message *m)
{
    open_block(p, " {");
    print_ranges(p, m->reserved, PB_NUMBER_MAX);
    print_options_section(p, &m->decl);
    print_fields(p, m->fields, nullptr, false);
    print_oneofs(p, m);
    print_fields(p, m->fields, nullptr, true);
    print_ranges(p, m->extension_ranges, PB_NUMBER_MAX);
    print_extensions(p, m->extensions);
    print_types(p, m);
    close_block(p, "}\n");
}

/* --- Services and the file --- */

static void print_method(struct printer *p, const struct pb_method *method)
{
    put_name(p, "rpc ", method->decl.name, " (");
    for (int side = 0; side < 2; side++) {
        put(p, method->streams[side] ? "stream " : "");
        print_target(p, &method->targets[side]);
        put(p, side == 0 ? ") returns (" : ")");
    }
    if (options_of(p, &method->decl).count > 0) {
        open_block(p, " {");
        print_options_section(p, &method->decl);
        close_block(p, "}");
    }
    put(p, ";\n");
}

static void print_service(struct printer *p, const struct pb_service *service)
{
    put_name(p, "service ", service->decl.name, "");
    open_block(p, " {");
    print_options_section(p, &service->decl);
    section(p, service->methods.count);
    PB_FOR_EACH (method, service->methods)
        print_method(p, method);
    close_block(p, "}\n");
}

static void print_imports(struct printer *p, const struct pb_file *file)
{
    static const char *const KEYWORDS[] = {"import ", "import public ", "import weak "};
    PB_LIST(pb_import) imports = {file->imports.items, file->imports.count};
    if (p->normalized)
        SORT(p, imports, imports_by_path);
    SORT(p, imports, imports_by_kind);
    section(p, imports.count);
    const struct pb_import *before = nullptr;
    PB_FOR_EACH (import, imports) {
        if (p->normalized && before && before->file == import->file && before->kind == import->kind)
            continue;
        put(p, KEYWORDS[import->kind]);
        put_quoted(p, import->path);
        put(p, ";\n");
        before = import;
    }
}

void pb_print_text(const struct pb_file *file, bool normalized, struct buffer *out)
{
    struct printer p = {
        .out = out, .normalized = normalized, .canonical = normalized || file->is_descriptor};
    arena_init(&p.arena, 0);
    if (normalized ? file->is_proto3 : file->syntax.size > 0)
        put_name(&p, "syntax = \"", file->syntax, "\";\n");
    if (file->package.size > 0)
        put_name(&p, "package ", file->package, ";\n");
    print_imports(&p, file);
    print_options_section(&p, &file->top.decl);
    print_types(&p, &file->top);
    print_extensions(&p, file->top.extensions);
    section(&p, file->services.count);
    PB_FOR_EACH (service, file->services)
        print_service(&p, service);
    arena_deinit(&p.arena);
}
