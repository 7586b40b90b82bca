/*
 * Options have many spellings in text, and are a message in a descriptor. So the text is encoded,
 * and the canonical form is what those bytes decode to:
 *
 *   written -> bytes -> canonical
 *
 * A custom option that no file declares stays in the text as it is, as in Confluent's registry. It
 * has no number, so a descriptor cannot hold it.
 */
#include <ctype.h>
#include <math.h>
#include <stdio.h>

#include "proto/base/utf8.h"
#include "proto/formats/protobuf/record_internal.h"
#include "proto/formats/protobuf/tokens_internal.h"

struct interpreter {
    struct pb_build *b;
    const struct pb_decl *decl;
    struct buffer bytes;
    struct pb_stack stack;
};

/* --- Scalars --- */

static bool bool_parse(struct slice word, uint64_t *out)
{
    static const char *const WORDS[] = {"false", "true", "False", "True", "f",
                                        "t",     "0",    "1",     "0x0",  "0x1"};
    for (size_t i = 0; i < ARRAY_COUNT(WORDS); i++) {
        if (slice_equals_text(word, WORDS[i])) {
            *out = i % 2;
            return true;
        }
    }
    return false;
}

static bool real_parse(struct slice word, enum pb_type type, uint64_t *out)
{
    char *text = slice_to_text(word), *end;
    double number = strtod(text, &end);
    bool valid = end > text && (size_t)(end - text) + (tolower((uint8_t)*end) == 'f') == word.size;
    free(text);
    __int128 whole;
    if (pb_integer_parse(word, &whole) && whole != 0)
        number = (double)whole; /* it may be octal */
    *out = pb_real_encode(type, number);
    return valid;
}

static bool scalar_parse(const struct pb_field *f, const struct pb_option *o, struct pb_item *item)
{
    *item = (struct pb_item){f->number, f->wire, o->text.size, o->text.data};
    if (PB_TYPES[f->type].family == PB_BYTES)
        return o->shape == PB_QUOTED && (!f->needs_utf8 || utf8_is_valid(o->text));
    if (o->shape != PB_WORD || f->target.message != nullptr)
        return false;
    if (f->type == PB_BOOL)
        return bool_parse(o->text, &item->value);
    if (f->type == PB_FLOAT || f->type == PB_DOUBLE)
        return real_parse(o->text, f->type, &item->value);
    const struct pb_constant *c =
        f->type == PB_ENUM ? pb_constant_named(f->target.enumeration, o->text) : nullptr;
    __int128 number = c != nullptr ? c->number : 0;
    return (c != nullptr || pb_integer_parse(o->text, &number)) &&
           pb_integer_encode(f->type, number, &item->value);
}

/* With as many digits as protoc writes. */
static struct slice real_text(struct pb_build *b, enum pb_type type, uint64_t bits)
{
    double number = pb_real_decode(type, bits);
    char text[32];
    snprintf(text, sizeof(text), "%.*g", type == PB_FLOAT ? 6 : 15, number);
    if (pb_real_encode(type, strtod(text, nullptr)) != bits)
        snprintf(text, sizeof(text), "%.*g", type == PB_FLOAT ? 9 : 17, number);
    return arena_text(b->arena, isnan(number) ? "nan" : text);
}

static struct slice scalar_text(struct pb_build *b, const struct pb_field *f, struct pb_item item)
{
    if (f->wire == PB_WIRE_SIZED)
        return pb_item_bytes(item);
    if (f->type == PB_BOOL)
        return item.value != 0 ? SLICE("true") : SLICE("false");
    if (f->type == PB_FLOAT || f->type == PB_DOUBLE)
        return real_text(b, f->type, item.value);
    const struct pb_constant *c =
        f->type == PB_ENUM ? pb_constant_find(f->target.enumeration, (int32_t)item.value) : nullptr;
    if (c != nullptr)
        return c->first_alias->decl.name;
    pb_integer_print(&b->text, pb_integer_decode(f->type, item.value));
    return pb_keep_text(b);
}

bool pb_flag(const struct pb_decl *decl, const char *name, int32_t number, bool otherwise)
{
    if (decl->options == nullptr)
        return otherwise;
    uint64_t value = otherwise;
    PB_FOR_EACH (o, decl->options->written.parts)
        if (!o->custom && slice_equals_text(o->name, name))
            bool_parse(o->text, &value);
    struct pb_item item;
    for (struct slice rest = decl->options->bytes; pb_take(&rest, &item);)
        if (item.number == number)
            value = item.value;
    return value != 0;
}

void pb_interpret_default(struct pb_build *b, struct pb_field *f)
{
    const struct pb_option *o = f->written_default;
    struct pb_item item;
    if (!scalar_parse(f, o, &item) ||
        (f->type == PB_ENUM && pb_constant_named(f->target.enumeration, o->text) == nullptr)) {
        pb_fail(b, o->place, "the default of '%.*s' is not a value of the type %.*s",
                PB_ARG(f->decl.name), PB_ARG(pb_field_type_name(f)));
        return;
    }
    f->canonical_default = pb_new(b, sizeof(*o));
    *f->canonical_default = *o;
    if (f->type != PB_ENUM)
        f->canonical_default->text = scalar_text(b, f, item);
}

/* --- From text to bytes --- */

static void encode_option(struct interpreter *in, const struct pb_message *m,
                          const struct pb_option *o);

static const struct pb_field *extension_find(struct interpreter *in, struct slice name)
{
    return (struct pb_field *)pb_lookup(in->b, in->decl->scope, name, 1 << PB_IS_EXTENSION);
}

static const struct pb_field *field_for(struct interpreter *in, const struct pb_message *m,
                                        const struct pb_option *o)
{
    if (o->custom) {
        const struct pb_field *f = extension_find(in, o->name);
        return f != nullptr && pb_field_find(m, f->number) == f ? f : nullptr;
    }
    const struct pb_decl *decl = pb_member_find(in->b, &m->decl, o->name);
    if (decl != nullptr && decl->kind == PB_IS_MESSAGE) { /* a group goes by the name of its type */
        const struct pb_field *f = ((const struct pb_message *)decl)->owner;
        decl = f != nullptr && f->type == PB_GROUP ? &f->decl : nullptr;
    }
    return decl != nullptr && decl->kind == PB_IS_FIELD ? (const struct pb_field *)decl : nullptr;
}

static void encode_value(struct interpreter *in, const struct pb_field *f,
                         const struct pb_option *o)
{
    struct pb_item item;
    if (o->shape == PB_BRACKETS && f->label == PB_REPEATED) {
        PB_FOR_EACH (part, o->parts)
            encode_value(in, f, part);
    } else if (f->target.message != nullptr && (o->shape == PB_BRACES || o->shape == PB_PATH)) {
        struct pb_opened opened = pb_open(&in->bytes, f->number, f->wire);
        PB_FOR_EACH (part, o->parts)
            encode_option(in, f->target.message, part);
        pb_close(&in->bytes, opened);
    } else if (scalar_parse(f, o, &item)) {
        pb_put(&in->bytes, item);
    } else {
        PB_FLAW(in->b, o->place, "the option '%.*s' needs a value of the type %.*s",
                PB_ARG(f->decl.name), PB_ARG(pb_field_type_name(f)));
    }
}

/* [type.googleapis.com/shop.Note] { … } gives both fields of an Any. */
static void encode_any(struct interpreter *in, const struct pb_option *o)
{
    const struct pb_message *m = pb_any_type(in->b->schema, o->name);
    if (m == nullptr || o->shape != PB_BRACES) {
        PB_FLAW(in->b, o->place, "the Any '%.*s' needs a known message, and a value in braces",
                PB_ARG(o->name));
        return;
    }
    pb_put_bytes(&in->bytes, 1, o->name);
    struct pb_opened opened = pb_open(&in->bytes, 2, PB_WIRE_SIZED);
    PB_FOR_EACH (part, o->parts)
        encode_option(in, m, part);
    pb_close(&in->bytes, opened);
}

static void encode_option(struct interpreter *in, const struct pb_message *m,
                          const struct pb_option *o)
{
    const struct pb_field *f = field_for(in, m, o);
    if (f != nullptr)
        encode_value(in, f, o);
    else if (o->custom && m->known != nullptr && m->known->form == PB_AS_ANY &&
             memchr(o->name.data, '/', o->name.size) != nullptr)
        encode_any(in, o);
    else
        PB_FLAW(in->b, o->place, "%.*s has no option '%.*s'", PB_ARG(m->decl.full_name),
                PB_ARG(o->name));
}

/* descriptor.proto has these two beside the options, but proto2 and proto3 cannot set them. */
static bool is_withheld(struct slice name)
{
    return slice_equals_text(name, "features") || slice_equals_text(name, "uninterpreted_option");
}

/* --- From bytes to text --- */

static void decode_options(struct interpreter *in, const struct pb_message *m, struct pb_span parts,
                           struct pb_option *parent, int depth);

static struct pb_option *add_part(struct interpreter *in, struct pb_option *parent,
                                  const struct pb_field *f, int depth)
{
    struct pb_option *o = pb_new(in->b, sizeof(*o));
    PB_PUSH(in->b->arena, parent->parts, o);
    pb_may_nest(in->b, in->decl->place, depth);
    if (parent->shape == PB_BRACKETS)
        return o;
    o->custom = f->extend != nullptr;
    o->name = f->type == PB_GROUP ? f->target.message->decl.name : f->decl.name;
    if (o->custom)
        o->name = f->decl.full_name;
    if (o->custom && extension_find(in, o->name) != f)
        o->name = arena_printf(in->b->arena, ".%.*s", SLICE_ARG(o->name));
    o->order = o->custom ? UINT32_MAX : f->decl.order;
    pb_spend(in->b, o->name.size);
    return o;
}

static void decode_field(struct interpreter *in, const struct pb_field *f, struct pb_span run,
                         struct pb_option *parent, int depth)
{
    struct pb_option *list = nullptr;
    for (struct pb_values v = {.rest = run}; !in->b->failed && pb_next_value(&in->stack, f, &v);) {
        bool is_zero = PB_TYPES[f->type].bits == 32 ? (uint32_t)v.item.value == 0 : !v.item.value;
        if (f->label != PB_REPEATED && !f->has_presence && is_zero)
            return;
        /* At the top, a repeated option is written again for each value. */
        if (f->label == PB_REPEATED && depth > 0 && list == nullptr) {
            list = add_part(in, parent, f, depth);
            list->shape = PB_BRACKETS;
        }
        struct pb_option *o = add_part(in, list ?: parent, f, depth);
        if (f->target.message != nullptr) {
            decode_options(in, f->target.message, v.parts, o, depth + 1);
        } else {
            o->shape = f->wire == PB_WIRE_SIZED ? PB_QUOTED : PB_WORD;
            o->text = scalar_text(in->b, f, v.item);
            pb_spend(in->b, o->text.size);
        }
    }
}

PB_ORDER(as_declared, pb_option, order)

static void decode_options(struct interpreter *in, const struct pb_message *m, struct pb_span parts,
                           struct pb_option *parent, int depth)
{
    parent->shape = PB_BRACES;
    struct pb_span all = pb_gather(&in->stack, m, parts), rest = all;
    while (rest.first < rest.end) {
        int32_t number = in->stack.all.items[rest.first].number;
        const struct pb_field *f = pb_field_find(m, number);
        struct pb_span run = pb_take_run(&in->stack, &rest, number);
        if (f != nullptr && (depth > 0 || f->extend != nullptr || !is_withheld(f->decl.name)))
            decode_field(in, f, run, parent, depth);
    }
    pb_release(&in->stack, all);
    PB_SORT(in->b->arena, parent->parts, parent->parts, as_declared);
}

static void interpret(struct interpreter *in, const struct pb_message *m,
                      struct pb_options *options)
{
    struct pb_build *b = in->b;
    buffer_clear(&in->bytes);
    PB_FOR_EACH (o, options->written.parts) {
        if (o->custom && extension_find(in, o->name) == nullptr)
            PB_PUSH(b->arena, options->canonical.parts, o);
        else if (!o->custom && is_withheld(o->name))
            PB_FLAW(b, o->place, "proto2 and proto3 have no option '%.*s'", PB_ARG(o->name));
        else
            encode_option(in, m, o);
    }
    if (!b->file->is_descriptor)
        options->bytes = arena_copy(b->arena, buffer_slice(&in->bytes));
    struct pb_check check = {.allows_missing = true};
    if (!pb_check(&check, m, options->bytes, 0)) {
        pb_fail(b, in->decl->place, "the options of '%.*s' are not a valid %.*s",
                PB_ARG(in->decl->name), PB_ARG(m->decl.full_name));
        return;
    }
    struct pb_span whole = pb_stack_push(&in->stack, options->bytes);
    decode_options(in, m, whole, &options->canonical, 0);
    pb_release(&in->stack, whole);
}

void pb_interpret_options(struct pb_build *b)
{
    static const char *const TYPES[] = {
        [PB_IS_FILE] = "google.protobuf.FileOptions",
        [PB_IS_MESSAGE] = "google.protobuf.MessageOptions",
        [PB_IS_FIELD] = "google.protobuf.FieldOptions",
        [PB_IS_EXTENSION] = "google.protobuf.FieldOptions",
        [PB_IS_ONEOF] = "google.protobuf.OneofOptions",
        [PB_IS_ENUM] = "google.protobuf.EnumOptions",
        [PB_IS_CONSTANT] = "google.protobuf.EnumValueOptions",
        [PB_IS_SERVICE] = "google.protobuf.ServiceOptions",
        [PB_IS_METHOD] = "google.protobuf.MethodOptions",
        [PB_IS_RANGE] = "google.protobuf.ExtensionRangeOptions",
    };
    struct interpreter in = {.b = b};
    size_t steps = 0;
    PB_FOR_EACH (decl, b->file->decls) {
        if (decl->options == nullptr || b->failed)
            continue;
        if (in.decl != nullptr && in.decl->options == decl->options) { /* ranges of one statement */
            pb_spend(b, steps);
            continue;
        }
        const struct pb_message *m = pb_message_find(b->schema, slice_from_text(TYPES[decl->kind]));
        size_t steps_before = b->steps;
        in.decl = decl;
        if (m != nullptr)
            interpret(&in, m, decl->options);
        else
            pb_fail(b, decl->place, "the schema's descriptor.proto lacks %s", TYPES[decl->kind]);
        steps = b->steps - steps_before;
    }
    buffer_deinit(&in.bytes);
    pb_stack_deinit(&in.stack);
}
