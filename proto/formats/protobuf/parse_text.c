/* The grammar of .proto files. What also holds for descriptors is checked in rules.c. */
#include "proto/formats/protobuf/tokens_internal.h"

static void read_body(struct pb_tokens *t, struct pb_message *m, int depth);
static void read_value(struct pb_tokens *t, struct pb_option *o, int depth);

/* --- Options --- */

static struct pb_option *option_new(struct pb_tokens *t, struct pb_option *parent)
{
    struct pb_option *o = pb_new(t->b, sizeof(*o));
    o->place = t->place;
    if (parent != nullptr)
        PB_PUSH(t->b->arena, parent->parts, o);
    return o;
}

static void read_option_name(struct pb_tokens *t, struct pb_option *o, bool in_braces)
{
    o->custom = pb_accept(t, in_braces ? "[" : "(");
    o->name = (o->custom ? pb_expect_dotted : pb_expect_word)(t, "the name of an option");
    while (o->custom && in_braces && pb_spend(t->b, o->name.size) && pb_accept(t, "/")) {
        struct slice rest = pb_expect_dotted(t, "the name of a message"); /* the URL of an Any */
        o->name = arena_printf(t->b->arena, "%.*s/%.*s", SLICE_ARG(o->name), SLICE_ARG(rest));
    }
    if (o->custom)
        pb_expect(t, in_braces ? "]" : ")");
}

static void read_braces(struct pb_tokens *t, struct pb_option *o, const char *closing, int depth)
{
    o->shape = PB_BRACES;
    while (pb_before(t, closing)) {
        struct pb_option *part = option_new(t, o);
        read_option_name(t, part, true);
        pb_accept(t, ":");
        read_value(t, part, depth + 1);
        if (!pb_accept(t, ","))
            pb_accept(t, ";");
    }
}

static void read_single_value(struct pb_tokens *t, struct pb_option *o, int depth)
{
    if (!pb_may_nest(t->b, t->place, depth))
        return;
    if (pb_accept(t, "{")) {
        read_braces(t, o, "}", depth);
    } else if (pb_accept(t, "<")) {
        read_braces(t, o, ">", depth);
    } else if (t->kind == PB_TOKEN_STRING) {
        o->shape = PB_QUOTED;
        o->text = pb_expect_string(t);
    } else {
        bool negative = pb_accept(t, "-");
        if (t->kind != PB_TOKEN_WORD && t->kind != PB_TOKEN_NUMBER)
            pb_unexpected(t, "a value");
        o->text = negative ? arena_printf(t->b->arena, "-%.*s", SLICE_ARG(t->text)) : t->text;
        pb_advance(t);
    }
}

static void read_value(struct pb_tokens *t, struct pb_option *o, int depth)
{
    if (!pb_accept(t, "[")) {
        read_single_value(t, o, depth);
        return;
    }
    o->shape = PB_BRACKETS;
    while (pb_before(t, "]")) {
        read_single_value(t, option_new(t, o), depth);
        if (!pb_sees(t, "]"))
            pb_expect(t, ",");
    }
}

/* A field's default and JSON name look like options, but a descriptor has them elsewhere. */
static void add_option(struct pb_tokens *t, struct pb_decl *decl, struct pb_option *o)
{
    bool of_field = !o->custom && (decl->kind == PB_IS_FIELD || decl->kind == PB_IS_EXTENSION);
    if (of_field && slice_equals_text(o->name, "default")) {
        ((struct pb_field *)decl)->written_default = o;
    } else if (of_field && slice_equals_text(o->name, "json_name")) {
        ((struct pb_field *)decl)->written_json_name = o;
    } else {
        struct pb_options *options = pb_options_of(t->b, decl);
        PB_PUSH(t->b->arena, options->written.parts, o);
    }
}

static void read_option(struct pb_tokens *t, struct pb_decl *decl)
{
    struct pb_option *o = option_new(t, nullptr);
    read_option_name(t, o, false);
    add_option(t, decl, o);
    int depth = 0;
    while (pb_accept(t, ".") && pb_may_nest(t->b, t->place, ++depth)) {
        o->shape = PB_PATH;
        o = option_new(t, o);
        read_option_name(t, o, false);
    }
    pb_expect(t, "=");
    read_value(t, o, depth);
}

static void read_options_in_brackets(struct pb_tokens *t, struct pb_decl *decl)
{
    if (!pb_accept(t, "["))
        return;
    do
        read_option(t, decl);
    while (pb_accept(t, ","));
    pb_expect(t, "]");
}

/* Reads a statement that may stand in any block: an option, or an empty one. */
static bool accept_option(struct pb_tokens *t, struct pb_decl *decl)
{
    if (!pb_accept(t, "option"))
        return pb_accept(t, ";");
    read_option(t, decl);
    pb_expect(t, ";");
    return true;
}

/* --- Fields --- */

static void *read_decl(struct pb_tokens *t, size_t size, enum pb_kind kind)
{
    struct pb_decl *decl = pb_decl_new(t->b, size, kind, t->place);
    decl->name = pb_expect_word(t, "a name");
    return decl;
}

static void read_type(struct pb_tokens *t, struct pb_field *f)
{
    for (f->type = PB_TYPES_COUNT - 1; f->type != PB_NAMED; f->type--)
        if (PB_TYPES[f->type].name != nullptr && pb_accept(t, PB_TYPES[f->type].name))
            return;
    f->target.written = pb_expect_dotted(t, "a type");
}

static struct pb_message *imply_message(struct pb_tokens *t, struct pb_message *m,
                                        struct pb_field *f)
{
    struct pb_message *implied = pb_decl_new(t->b, sizeof(*implied), PB_IS_MESSAGE, f->decl.place);
    implied->implied = true;
    implied->owner = f;
    f->target.message = implied;
    PB_PUSH(t->b->arena, m->nested, implied);
    return implied;
}

static void read_map_types(struct pb_tokens *t, struct pb_message *m, struct pb_field *f)
{
    if (f->label != PB_NO_LABEL || f->oneof != nullptr || f->extend != nullptr)
        pb_fail(t->b, f->decl.place, "a map cannot have a label, or stand in a oneof or an extend");
    struct pb_message *entry = imply_message(t, m, f);
    entry->is_map_entry = true;
    f->label = PB_REPEATED;
    f->type = PB_MESSAGE;
    for (int32_t number = 1; number <= 2; number++) {
        struct pb_field *part = pb_decl_new(t->b, sizeof(*part), PB_IS_FIELD, t->place);
        part->decl.name = number == 1 ? SLICE("key") : SLICE("value");
        part->number = number;
        part->label = t->b->file->is_proto3 ? PB_NO_LABEL : PB_OPTIONAL;
        read_type(t, part);
        pb_expect(t, number == 1 ? "," : ">");
        PB_PUSH(t->b->arena, entry->fields, part);
    }
    entry->decl.name = pb_entry_name(t->b, t->text);
}

static enum pb_label read_label(struct pb_tokens *t)
{
    if (pb_accept(t, "optional"))
        return PB_OPTIONAL;
    if (pb_accept(t, "required"))
        return PB_REQUIRED;
    return pb_accept(t, "repeated") ? PB_REPEATED : PB_NO_LABEL;
}

static void read_field(struct pb_tokens *t, struct pb_message *m, struct pb_oneof *oneof,
                       struct pb_extend *extend, int depth)
{
    enum pb_kind kind = extend != nullptr ? PB_IS_EXTENSION : PB_IS_FIELD;
    struct pb_field *f = pb_decl_new(t->b, sizeof(*f), kind, t->place);
    struct pb_fields *list = extend != nullptr ? &m->extensions : &m->fields;
    PB_PUSH(t->b->arena, *list, f);
    if (oneof != nullptr)
        PB_PUSH(t->b->arena, oneof->fields, f);
    f->oneof = oneof;
    f->extend = extend;
    f->label = read_label(t);
    read_type(t, f);
    if (slice_equals_text(f->target.written, "map") && pb_accept(t, "<"))
        read_map_types(t, m, f);
    f->decl.name = pb_expect_word(t, "the name of the field");
    pb_expect(t, "=");
    f->number = pb_expect_int32(t);
    read_options_in_brackets(t, &f->decl);
    if (!slice_equals_text(f->target.written, "group")) {
        pb_expect(t, ";");
        return;
    }
    struct pb_message *group = imply_message(t, m, f);
    group->decl.name = f->decl.name;
    f->decl.name = pb_lower_name(t->b, group->decl.name);
    f->type = PB_GROUP;
    read_body(t, group, depth + 1);
}

static void read_oneof(struct pb_tokens *t, struct pb_message *m, int depth)
{
    struct pb_oneof *oneof = read_decl(t, sizeof(*oneof), PB_IS_ONEOF);
    PB_PUSH(t->b->arena, m->oneofs, oneof);
    pb_expect(t, "{");
    while (pb_before(t, "}"))
        if (!accept_option(t, &oneof->decl))
            read_field(t, m, oneof, nullptr, depth);
}

static void read_extend(struct pb_tokens *t, struct pb_message *m, int depth)
{
    struct pb_extend *extend = pb_new(t->b, sizeof(*extend));
    extend->order = t->b->decls_count;
    extend->target.written = pb_expect_dotted(t, "the name of a message");
    pb_expect(t, "{");
    while (pb_before(t, "}"))
        if (!pb_accept(t, ";"))
            read_field(t, m, nullptr, extend, depth);
}

/* --- Messages and enums --- */

static void read_ranges(struct pb_tokens *t, struct pb_ranges *list, int32_t max, bool reserved)
{
    size_t first = list->count;
    struct pb_range *range;
    do {
        range = pb_decl_new(t->b, sizeof(*range), PB_IS_RANGE, t->place);
        range->continues = list->count > first;
        range->reserved = reserved;
        PB_PUSH(t->b->arena, *list, range);
        if (reserved && (t->kind == PB_TOKEN_STRING || t->kind == PB_TOKEN_WORD)) {
            range->decl.name = pb_expect_string(t);
            continue;
        }
        range->first = range->last = pb_expect_int32(t);
        range->has_to = pb_accept(t, "to");
        if (range->has_to)
            range->last = pb_accept(t, "max") ? max : pb_expect_int32(t);
    } while (pb_accept(t, ","));

    /* The options count for each range of the statement, and may be printed for each. */
    const uint8_t *start = t->at;
    size_t steps = t->b->steps;
    if (!reserved)
        read_options_in_brackets(t, &range->decl);
    pb_spend(t->b, ((size_t)(t->at - start) + t->b->steps - steps) * (list->count - first));
    for (size_t i = first; i < list->count; i++)
        list->items[i]->decl.options = range->decl.options;
    pb_expect(t, ";");
}

static void read_constant(struct pb_tokens *t, struct pb_enum *e)
{
    struct pb_constant *c = read_decl(t, sizeof(*c), PB_IS_CONSTANT);
    PB_PUSH(t->b->arena, e->constants, c);
    pb_expect(t, "=");
    c->number = pb_expect_int32(t);
    read_options_in_brackets(t, &c->decl);
    pb_expect(t, ";");
}

static void read_enum(struct pb_tokens *t, struct pb_message *m)
{
    struct pb_enum *e = read_decl(t, sizeof(*e), PB_IS_ENUM);
    PB_PUSH(t->b->arena, m->enums, e);
    pb_expect(t, "{");
    while (pb_before(t, "}")) {
        if (pb_accept(t, "reserved"))
            read_ranges(t, &e->reserved, INT32_MAX, true);
        else if (!accept_option(t, &e->decl))
            read_constant(t, e);
    }
}

/* Reads a statement that may stand both in a file and in a message. */
static bool accept_member(struct pb_tokens *t, struct pb_message *m, int depth)
{
    if (pb_accept(t, "message")) {
        struct pb_message *nested = read_decl(t, sizeof(*nested), PB_IS_MESSAGE);
        PB_PUSH(t->b->arena, m->nested, nested);
        read_body(t, nested, depth + 1);
    } else if (pb_accept(t, "enum")) {
        read_enum(t, m);
    } else if (pb_accept(t, "extend")) {
        read_extend(t, m, depth);
    } else {
        return accept_option(t, &m->decl);
    }
    return true;
}

static void read_body(struct pb_tokens *t, struct pb_message *m, int depth)
{
    pb_expect(t, "{");
    while (pb_may_nest(t->b, m->decl.place, depth) && pb_before(t, "}")) {
        if (pb_accept(t, "oneof"))
            read_oneof(t, m, depth);
        else if (pb_accept(t, "reserved"))
            read_ranges(t, &m->reserved, PB_NUMBER_MAX, true);
        else if (pb_accept(t, "extensions"))
            read_ranges(t, &m->extension_ranges, PB_NUMBER_MAX, false);
        else if (!accept_member(t, m, depth))
            read_field(t, m, nullptr, nullptr, depth);
    }
}

/* --- Services and the file --- */

static void read_method(struct pb_tokens *t, struct pb_service *service)
{
    pb_expect(t, "rpc");
    struct pb_method *method = read_decl(t, sizeof(*method), PB_IS_METHOD);
    PB_PUSH(t->b->arena, service->methods, method);
    for (int side = 0; side < 2; side++) {
        if (side == 1)
            pb_expect(t, "returns");
        pb_expect(t, "(");
        method->streams[side] = pb_accept(t, "stream");
        method->targets[side].written = pb_expect_dotted(t, "the name of a message");
        pb_expect(t, ")");
    }
    if (!pb_accept(t, "{")) {
        pb_expect(t, ";");
        return;
    }
    while (pb_before(t, "}"))
        if (!accept_option(t, &method->decl))
            pb_unexpected(t, "an option or '}'");
}

static void read_service(struct pb_tokens *t)
{
    struct pb_service *service = read_decl(t, sizeof(*service), PB_IS_SERVICE);
    PB_PUSH(t->b->arena, t->b->file->services, service);
    pb_expect(t, "{");
    while (pb_before(t, "}"))
        if (!accept_option(t, &service->decl))
            read_method(t, service);
}

static void read_import(struct pb_tokens *t)
{
    struct pb_import *import = pb_new(t->b, sizeof(*import));
    PB_PUSH(t->b->arena, t->b->file->imports, import);
    import->kind = pb_accept(t, "public") ? PB_PUBLIC : pb_accept(t, "weak") ? PB_WEAK : PB_PLAIN;
    import->place = t->place;
    import->path = pb_expect_string(t);
    pb_expect(t, ";");
}

static void read_package(struct pb_tokens *t)
{
    struct pb_file *file = t->b->file;
    if (!slice_is_null(file->package))
        pb_fail(t->b, t->place, "the file has a package already");
    file->top.decl.place = t->place;
    file->package = pb_expect_dotted(t, "the name of the package");
    pb_expect(t, ";");
}

void pb_parse_text(struct pb_build *b, struct slice text)
{
    struct pb_tokens t;
    pb_tokens_init(&t, b, text);
    if (pb_sees(&t, "edition"))
        pb_set_syntax(b, t.place, SLICE("editions"));
    if (pb_accept(&t, "syntax")) {
        pb_expect(&t, "=");
        struct pb_place place = t.place;
        pb_set_syntax(b, place, pb_expect_string(&t));
        pb_expect(&t, ";");
    }
    while (t.kind != PB_TOKEN_END && !b->failed) {
        if (pb_accept(&t, "import"))
            read_import(&t);
        else if (pb_accept(&t, "package"))
            read_package(&t);
        else if (pb_accept(&t, "service"))
            read_service(&t);
        else if (pb_sees(&t, "syntax"))
            pb_fail(b, t.place, "the syntax must be the first statement of the file");
        else if (!accept_member(&t, &b->file->top, 0))
            pb_unexpected(&t, "message, enum, import, package, option, service or extend");
    }
}
