/* What a linked file must obey, so that the libraries of its readers can load it. */
#include "proto/base/utf8.h"
#include "proto/formats/protobuf/build_internal.h"
#include "proto/formats/protobuf/descriptor_internal.h"

PB_ORDER(ranges_by_first, pb_range, first)

static void refuse(struct pb_build *b, const struct pb_decl *decl, const char *reason)
{
    struct slice scope = decl->scope->full_name;
    pb_fail(b, decl->place, "'%.*s%s%.*s' %s", PB_ARG(scope), scope.size > 0 ? "." : "",
            PB_ARG(decl->name), reason);
}

static void refuse_if_new(struct pb_build *b, const struct pb_decl *decl, const char *reason)
{
    if (!pb_is_lenient(b))
        refuse(b, decl, reason);
}

static void add_ranges(struct pb_build *b, struct pb_ranges *all, struct pb_ranges more)
{
    PB_FOR_EACH (range, more)
        if (slice_is_null(range->decl.name))
            PB_PUSH(b->arena, *all, range);
}

static void sort_ranges(struct pb_build *b, const struct pb_decl *owner, struct pb_ranges *all)
{
    PB_SORT(b->arena, *all, *all, ranges_by_first);
    const struct pb_range *before = nullptr;
    PB_FOR_EACH (range, *all) {
        const char *reason = nullptr;
        int32_t highest = range->reserved ? range->first : range->last; /* as protoc has it */
        if (range->first > range->last)
            reason = "ends before it begins";
        else if (owner->kind == PB_IS_MESSAGE && (range->first < 1 || highest > PB_NUMBER_MAX))
            reason = "must lie within 1 to 536870911";
        else if (before != nullptr && range->first <= before->last)
            reason = "overlaps another one";
        if (reason != nullptr)
            PB_FLAW(b, range->decl.place, "the range %d to %d of '%.*s' %s", range->first,
                    range->last, PB_ARG(owner->full_name), reason);
        before = range;
    }
}

static void check_enum(struct pb_build *b, const struct pb_enum *e)
{
    /* The normalized form sorts negative values before the zero. */
    if (e->constants.count == 0)
        refuse(b, &e->decl, "needs at least one value");
    else if (b->file->is_proto3 && (e->constants.items[0]->number > 0 || !pb_constant_find(e, 0)))
        refuse_if_new(b, &e->decl, "must begin with a value of 0 in proto3");
    struct pb_ranges ranges = {0};
    add_ranges(b, &ranges, e->reserved);
    sort_ranges(b, &e->decl, &ranges);
    bool allows_aliases = pb_flag(&e->decl, "allow_alias", OPTION_ALLOW_ALIAS, false);
    PB_FOR_EACH (c, e->constants) {
        if (pb_range_find(ranges, c->number) != nullptr)
            refuse_if_new(b, &c->decl, "has a reserved number");
        if (!allows_aliases && pb_constant_find(e, c->number) != c)
            refuse_if_new(b, &c->decl,
                          "has the number of another value; to allow it, set allow_alias");
        if (slice_equals_text(c->decl.name, "option") ||
            slice_equals_text(c->decl.name, "reserved"))
            refuse_if_new(b, &c->decl, "has a keyword as its name");
    }
    PB_FOR_EACH (range, e->reserved) {
        const struct pb_constant *c = pb_constant_named(e, range->decl.name);
        if (c != nullptr)
            refuse_if_new(b, &c->decl, "has a reserved name");
    }
}

static bool has_entry_field(const struct pb_message *m, int32_t number, const char *name)
{
    PB_FOR_EACH (f, m->fields)
        if (f->number == number)
            return f->label <= PB_OPTIONAL && slice_equals_text(f->decl.name, name);
    return false;
}

static void check_map_entry(struct pb_build *b, const struct pb_message *m)
{
    size_t others = m->nested.count + m->enums.count + m->oneofs.count + m->extensions.count +
                    m->extension_ranges.count;
    if (others > 0 || m->fields.count != 2 || !has_entry_field(m, 1, "key") ||
        !has_entry_field(m, 2, "value"))
        refuse(b, &m->decl, "is a map entry, and must have only the fields key = 1 and value = 2");
    PB_FOR_EACH (f, m->fields) {
        bool is_integer = PB_TYPES[f->type].bits > 0 && f->type != PB_ENUM;
        if (f->number == 1 && !is_integer && f->type != PB_STRING && f->type != PB_BOOL)
            refuse(b, &f->decl, "is the key of a map, and must be a string, an integer or a bool");
    }
}

static void check_json_names(struct pb_build *b, const struct pb_message *m)
{
    struct map names = {0};
    PB_FOR_EACH (f, m->fields)
        if (map_put(&names, f->json_name, f) != nullptr)
            refuse_if_new(b, &f->decl, "has the same JSON name as another field");
    map_deinit(&names);
}

static void check_message(struct pb_build *b, struct pb_message *m)
{
    add_ranges(b, &m->sorted_ranges, m->reserved);
    add_ranges(b, &m->sorted_ranges, m->extension_ranges);
    sort_ranges(b, &m->decl, &m->sorted_ranges);
    if (m->is_map_entry)
        check_map_entry(b, m);
    if (b->file->is_proto3 &&
        !pb_flag(&m->decl, "deprecated_legacy_json_field_conflicts", OPTION_JSON_CONFLICTS, false))
        check_json_names(b, m);
    if (b->file->is_proto3 && m->extension_ranges.count > 0)
        refuse_if_new(b, &m->decl, "cannot have extension ranges in proto3");
    PB_FOR_EACH (oneof, m->oneofs)
        if (oneof->fields.count == 0)
            refuse_if_new(b, &oneof->decl, "needs at least one field");
    PB_FOR_EACH (range, m->reserved) {
        const struct pb_decl *decl = pb_member_find(b, &m->decl, range->decl.name);
        if (decl != nullptr && decl->kind == PB_IS_FIELD)
            refuse_if_new(b, decl, "has a reserved name");
    }
    size_t required = 0;
    PB_FOR_EACH (f, m->fields)
        required += f->label == PB_REQUIRED;
    if (required > PB_REQUIRED_MAX)
        pb_fail(b, m->decl.place, "'%.*s' has more than %d required fields",
                PB_ARG(m->decl.full_name), PB_REQUIRED_MAX);
}

/* The fault functions return NULL if there is none. */
static const char *number_fault(const struct pb_field *f, const struct pb_range *range)
{
    if (f->number < 1 || f->number > PB_NUMBER_MAX)
        return "needs a number from 1 to 536870911";
    if (range == nullptr && f->extend != nullptr)
        return "has a number outside the extension ranges of the message that it extends";
    return nullptr;
}

static const char *reservation_fault(const struct pb_field *f, const struct pb_range *range)
{
    if (f->number >= 19000 && f->number <= 19999)
        return "has a number from 19000 to 19999, which Protobuf keeps for itself";
    if (range != nullptr && range->reserved)
        return "has a reserved number";
    if (range != nullptr && f->extend == nullptr)
        return "has a number that is left to extensions";
    return nullptr;
}

static const char *syntax_fault(const struct pb_field *f)
{
    if (!f->decl.file->is_proto3)
        return f->label == PB_NO_LABEL && f->oneof == nullptr
                   ? "needs optional, required or repeated; or begin with syntax = \"proto3\";"
                   : nullptr;
    if (f->label == PB_REQUIRED)
        return "cannot be required in proto3";
    if (f->type == PB_GROUP)
        return "cannot be a group in proto3; use a message";
    if (f->written_default != nullptr)
        return "cannot have a default in proto3";
    if (f->type == PB_ENUM && f->extend == nullptr && !f->target.enumeration->decl.file->is_proto3)
        return "cannot use an enum of a proto2 file in proto3";
    return nullptr;
}

static const char *form_fault(const struct pb_field *f)
{
    const struct pb_option *json_name = f->written_json_name;
    if (f->oneof != nullptr && f->label != PB_NO_LABEL)
        return "stands in a oneof, and cannot be optional, required or repeated";
    if (f->extend != nullptr && f->label == PB_REQUIRED)
        return "is an extension, and cannot be required";
    if (pb_is_map(f) && (f->label != PB_REPEATED || f->extend != nullptr))
        return "cannot have a map entry as its type; use map<key, value>";
    if (f->written_default != nullptr && (f->label == PB_REPEATED || f->target.message != nullptr))
        return "is a list or a message, and cannot have a default";
    if (!f->packed && pb_flag(&f->decl, "packed", OPTION_PACKED, false))
        return "cannot be packed; only repeated numbers can";
    if (json_name != nullptr && (json_name->shape != PB_QUOTED || !utf8_is_valid(json_name->text)))
        return "needs a string as its json_name";
    return nullptr;
}

static void check_field(struct pb_build *b, struct pb_field *f, struct map *numbers)
{
    const struct pb_message *m =
        f->extend != nullptr ? f->extend->target.message : (struct pb_message *)f->decl.scope;
    const struct pb_range *range = pb_range_find(m->sorted_ranges, f->number);
    const char *flaw = pb_is_lenient(b) ? nullptr : reservation_fault(f, range) ?: syntax_fault(f);
    const char *fault = number_fault(f, range) ?: flaw ?: form_fault(f);
    if (fault != nullptr)
        refuse(b, &f->decl, fault);
    else if (f->written_default != nullptr)
        pb_interpret_default(b, f);
    uintptr_t key[] = {(uintptr_t)m, (uintptr_t)f->number};
    const struct pb_field *other = map_put(numbers, MAP_KEY(key), f);
    if (other != nullptr)
        pb_fail(b, f->decl.place, "the fields '%.*s' and '%.*s' of %.*s both have the number %d",
                PB_ARG(other->decl.name), PB_ARG(f->decl.name), PB_ARG(m->decl.full_name),
                f->number);
}

void pb_check_rules(struct pb_build *b)
{
    PB_FOR_EACH (decl, b->file->decls) {
        if (decl->kind == PB_IS_MESSAGE)
            check_message(b, (struct pb_message *)decl);
        else if (decl->kind == PB_IS_ENUM)
            check_enum(b, (struct pb_enum *)decl);
    }
    struct map numbers = {0};
    PB_FOR_EACH (decl, b->file->decls)
        if (!b->failed && (decl->kind == PB_IS_FIELD || decl->kind == PB_IS_EXTENSION))
            check_field(b, (struct pb_field *)decl, &numbers);
    map_deinit(&numbers);
}
