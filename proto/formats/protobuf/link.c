/* Finds the types that a file names, and makes the tables by which records are read. */
#include <ctype.h>

#include "proto/formats/protobuf/build_internal.h"
#include "proto/formats/protobuf/descriptor_internal.h"
#include "proto/formats/protobuf/record_internal.h"

PB_ORDER(fields_by_number, pb_field, number)
PB_ORDER(fields_by_name, pb_field, decl.name)
PB_ORDER(fields_by_json_name, pb_field, json_name)
PB_ORDER(constants_by_number, pb_constant, number)
PB_ORDER(constants_by_name, pb_constant, decl.name)
PB_ORDER(messages_by_name, pb_message, decl.full_name)

/* A file sees its imports, and what they import in public. */
static void mark_visible_files(struct pb_build *b)
{
    VEC(struct pb_file *) open = {0};
    b->file->visible_to = b->file;
    vec_push(&open, b->file);
    for (size_t i = 0; i < open.count && pb_spend(b, open.items[i]->imports.count); i++) {
        PB_FOR_EACH (import, open.items[i]->imports) {
            if (import->file->visible_to == b->file || (i > 0 && import->kind != PB_PUBLIC))
                continue;
            import->file->visible_to = b->file;
            vec_push(&open, import->file);
        }
    }
    vec_deinit(&open);
}

static bool link_target(struct pb_build *b, const struct pb_decl *user, struct pb_target *target,
                        bool may_be_enum)
{
    struct pb_decl *found =
        pb_lookup(b, user->scope, target->written, 1 << PB_IS_MESSAGE | 1 << PB_IS_ENUM);
    if (found == nullptr)
        pb_fail(b, user->place,
                "the type '%.*s' of '%.*s' is unknown; declare it, or import its file",
                PB_ARG(target->written), PB_ARG(user->name));
    else if (found->file->visible_to != b->file && !pb_is_lenient(b))
        pb_fail(b, user->place, "the type '%.*s' is declared in %.*s; import that file",
                PB_ARG(target->written), PB_ARG(found->file->path));
    else if (found->kind == PB_IS_MESSAGE)
        target->message = (struct pb_message *)found;
    else if (may_be_enum)
        target->enumeration = (struct pb_enum *)found;
    else
        pb_fail(b, user->place, "'%.*s' is an enum, but '%.*s' needs a message",
                PB_ARG(target->written), PB_ARG(user->name));
    return found != nullptr && pb_spend(b, found->full_name.size);
}

/* Only a group that fits the `group` statement can be printed as text. */
static void link_group(struct pb_build *b, struct pb_field *f)
{
    struct pb_message *m = f->target.message;
    if (!isupper(m->decl.name.data[0]))
        pb_fail(b, f->decl.place, "the name of the group '%.*s' must begin with a capital letter",
                PB_ARG(m->decl.name));
    if (m->decl.scope != f->decl.scope || m->decl.file != b->file || m->is_map_entry ||
        !slice_equal(f->decl.name, pb_lower_name(b, m->decl.name)))
        pb_fail(b, f->decl.place, "the group '%.*s' needs a message of its name beside it",
                PB_ARG(f->decl.name));
    m->owner = f;
    m->implied = true;
}

static void link_type(struct pb_build *b, struct pb_field *f)
{
    if (f->target.message == nullptr && !link_target(b, &f->decl, &f->target, f->type != PB_GROUP))
        return;
    if (f->type == PB_GROUP) {
        link_group(b, f);
        return;
    }
    struct pb_message *m = f->target.message;
    f->type = m != nullptr ? PB_MESSAGE : PB_ENUM;
    if (m != nullptr && m->is_map_entry && m->owner == nullptr && m->decl.scope == f->decl.scope &&
        slice_equal(m->decl.name, pb_entry_name(b, f->decl.name)))
        m->owner = f;
}

static void link_field(struct pb_build *b, struct pb_field *f)
{
    if (PB_TYPES[f->type].name == nullptr)
        link_type(b, f);
    f->wire = (uint8_t)PB_TYPES[f->type].wire;
    f->needs_utf8 = f->type == PB_STRING && b->file->is_proto3;
    f->packed = f->label == PB_REPEATED && pb_is_number(f->wire) &&
                pb_flag(&f->decl, "packed", OPTION_PACKED, b->file->is_proto3);
    f->has_presence =
        f->label != PB_REPEATED && (f->label != PB_NO_LABEL || f->oneof != nullptr ||
                                    f->extend != nullptr || f->target.message != nullptr);
    if (f->extend != nullptr) {
        f->json_name = arena_printf(b->arena, "[%.*s]", SLICE_ARG(f->decl.full_name));
        if (link_target(b, &f->decl, &f->extend->target, false))
            PB_PUSH(b->arena, f->extend->target.message->by_number, f);
        return;
    }
    f->json_name = pb_json_name(b, f->decl.name);
    if (f->written_json_name != nullptr) {
        f->has_own_json_name = !slice_equal(f->json_name, f->written_json_name->text);
        f->json_name = f->written_json_name->text;
    }
}

static void link_enum(struct pb_build *b, struct pb_enum *e)
{
    PB_SORT(b->arena, e->by_number, e->constants, constants_by_number);
    PB_SORT(b->arena, e->by_name, e->constants, constants_by_name);
    PB_FOR_EACH (c, e->by_name) {
        struct pb_constant *first = (struct pb_constant *)pb_constant_find(e, c->number);
        first->first_alias = first->first_alias ?: c;
    }
    e->is_null = slice_equals_text(e->decl.full_name, "google.protobuf.NullValue");
}

static void link_message(struct pb_build *b, struct pb_message *m)
{
    PB_PUSH(b->arena, b->schema->messages, m);
    m->is_map_entry = pb_flag(&m->decl, "map_entry", OPTION_MAP_ENTRY, m->is_map_entry);
    PB_FOR_EACH (f, m->fields)
        PB_PUSH(b->arena, m->by_number, f);
    uint32_t index = 0;
    PB_FOR_EACH (oneof, m->oneofs) {
        oneof->index = index++;
        oneof->number_min = INT32_MAX;
        PB_FOR_EACH (f, oneof->fields)
            oneof->number_min = MIN(oneof->number_min, f->number);
    }
}

static void link_method(struct pb_build *b, struct pb_method *method)
{
    for (int side = 0; side < 2; side++)
        link_target(b, &method->decl, &method->targets[side], false);
}

void pb_link_file(struct pb_build *b)
{
    mark_visible_files(b);
    PB_FOR_EACH (decl, b->file->decls) {
        if (decl->kind == PB_IS_MESSAGE)
            link_message(b, (struct pb_message *)decl);
        else if (decl->kind == PB_IS_ENUM)
            link_enum(b, (struct pb_enum *)decl);
    }
    PB_FOR_EACH (decl, b->file->decls) {
        if (!pb_spend(b, 0))
            return;
        if (decl->kind == PB_IS_FIELD || decl->kind == PB_IS_EXTENSION)
            link_field(b, (struct pb_field *)decl);
        else if (decl->kind == PB_IS_METHOD)
            link_method(b, (struct pb_method *)decl);
    }
}

static void order_members(struct pb_build *b, struct pb_message *m)
{
    struct map firsts = {0};
    PB_FOR_EACH (f, m->extensions) {
        struct slice key = MAP_KEY(f->extend->target.message);
        struct pb_extend *first = map_find(&firsts, key) ?: f->extend;
        map_put(&firsts, key, first);
        f->extend->target_order = first->order;
    }
    map_deinit(&firsts);
    pb_indexes_assign(b->arena, m);
}

static void make_tables(struct pb_build *b, struct pb_message *m)
{
    PB_SORT(b->arena, m->by_number, m->by_number, fields_by_number);
    /* Files that do not know each other may extend by the same number. The first one counts. */
    size_t count = 0;
    PB_FOR_EACH (f, m->by_number)
        if (count == 0 || m->by_number.items[count - 1]->number != f->number)
            m->by_number.items[count++] = f;
    m->by_number.count = count;
    PB_SORT(b->arena, m->by_json_name, m->by_number, fields_by_json_name);
    PB_SORT(b->arena, m->by_name, m->fields, fields_by_name);
    PB_FOR_EACH (f, m->by_number) {
        f->required_index = (uint16_t)m->required.count;
        if (f->label == PB_REQUIRED)
            PB_PUSH(b->arena, m->required, f);
        if (!f->has_presence && f->extend == nullptr)
            PB_PUSH(b->arena, m->without_presence, f);
    }
    m->known = pb_known_find(m);
}

/* A record or an Any that names a message means the schema's own, not descriptor.proto's. */
static void drop_hidden_messages(struct pb_schema *schema)
{
    struct pb_message **all = schema->messages.items;
    size_t count = 0;
    PB_FOR_EACH (m, schema->messages) {
        if (count == 0 || !slice_equal(all[count - 1]->decl.full_name, m->decl.full_name))
            all[count++] = m;
        else if (!m->decl.file->gives_way)
            all[count - 1] = m;
    }
    schema->messages.count = count;
}

void pb_link_schema(struct pb_build *b)
{
    PB_SORT(b->arena, b->schema->messages, b->schema->messages, messages_by_name);
    PB_FOR_EACH (m, b->schema->messages) {
        make_tables(b, m);
        order_members(b, m);
    }
    drop_hidden_messages(b->schema);
    order_members(b, &b->file->top);
    mark_visible_files(b);
}
