/* Scopes and the names in them. All files of a schema share one table. */
#include <ctype.h>

#include "proto/formats/protobuf/build_internal.h"

static bool is_name(struct slice name)
{
    for (size_t i = 0; i < name.size; i++)
        if (!isalnum(name.data[i]) && name.data[i] != '_')
            return false;
    return name.size > 0 && !isdigit(name.data[0]);
}

void pb_camel_case(struct buffer *out, struct slice name, bool capital)
{
    FOR_EACH (c, name.data, name.size) {
        if (*c != '_')
            buffer_append(out, &(uint8_t){capital ? (uint8_t)toupper(*c) : *c}, 1);
        capital = *c == '_';
    }
}

struct slice pb_json_name(struct pb_build *b, struct slice field_name)
{
    pb_camel_case(&b->text, field_name, false);
    return pb_keep_text(b);
}

struct slice pb_entry_name(struct pb_build *b, struct slice field_name)
{
    pb_camel_case(&b->text, field_name, true);
    buffer_append_slice(&b->text, SLICE("Entry"));
    return pb_keep_text(b);
}

struct slice pb_lower_name(struct pb_build *b, struct slice group_name)
{
    FOR_EACH (c, group_name.data, group_name.size)
        buffer_append(&b->text, &(uint8_t){(uint8_t)tolower(*c)}, 1);
    return pb_keep_text(b);
}

/* Leaves the key in b->key. */
struct pb_decl *pb_member_find(struct pb_build *b, const struct pb_decl *scope, struct slice name)
{
    buffer_clear(&b->key);
    buffer_append(&b->key, &scope, sizeof(scope));
    buffer_append_slice(&b->key, name);
    return pb_spend(b, b->key.size) ? map_find(&b->symbols, buffer_slice(&b->key)) : nullptr;
}

/* Takes the part before the first dot. `rest` is null behind the last part. */
static struct slice take_part(struct slice *rest)
{
    const uint8_t *dot = memchr(rest->data, '.', rest->size);
    struct slice part = slice_of(rest->data, dot ? (size_t)(dot - rest->data) : rest->size);
    *rest = dot ? slice_of(dot + 1, rest->size - part.size - 1) : SLICE_NULL;
    return part;
}

struct pb_decl *pb_lookup(struct pb_build *b, struct pb_decl *scope, struct slice name, int kinds)
{
    if (name.size > 0 && name.data[0] == '.') {
        scope = b->root;
        take_part(&name);
    }
    struct pb_decl *hidden = nullptr;
    for (; scope != nullptr && name.size > 0 && !b->failed; scope = scope->scope) {
        struct pb_decl *found = scope;
        for (struct slice rest = name; found != nullptr && !slice_is_null(rest);)
            found = pb_member_find(b, found, take_part(&rest));
        if (found == nullptr || (kinds & 1 << found->kind) == 0)
            continue;
        if (found->file->visible_to == b->file)
            return found;
        hidden = hidden ?: found;
    }
    return hidden;
}

static void refuse_twice(struct pb_build *b, const struct pb_decl *decl,
                         const struct pb_decl *other)
{
    if (other->file != decl->file) {
        struct slice path = other->file->path.size > 0 ? other->file->path : SLICE("the schema");
        pb_fail(b, decl->place, "'%.*s' is already declared in %.*s", PB_ARG(decl->name),
                PB_ARG(path));
        return;
    }
    struct slice scope = decl->scope->full_name;
    pb_fail(b, (other->order > decl->order ? other : decl)->place,
            "'%.*s' is declared twice%s%.*s%s", PB_ARG(decl->name), scope.size > 0 ? " in " : "",
            PB_ARG(scope),
            decl->kind == PB_IS_CONSTANT ? "; the values of all enums in a scope must differ" : "");
}

static void list_decl(struct pb_build *b, struct pb_decl *scope, struct pb_decl *decl)
{
    decl->scope = scope;
    PB_PUSH(b->arena, b->file->decls, decl);
}

static void declare(struct pb_build *b, struct pb_decl *scope, struct pb_decl *decl)
{
    list_decl(b, scope, decl);
    if (!is_name(decl->name))
        pb_fail(b, decl->place, "'%.*s' is not a valid name", PB_ARG(decl->name));
    if (scope->full_name.size + 1 + decl->name.size > PB_NAME_MAX)
        pb_fail(b, decl->place, "the full name of '%.*s' is longer than %d bytes",
                PB_ARG(decl->name), PB_NAME_MAX);
    const struct pb_decl *other = pb_member_find(b, scope, decl->name);
    if (other != nullptr && other->scope == b->standard && scope != b->standard)
        other = nullptr;
    if (other != nullptr && decl->kind == PB_IS_CONSTANT && pb_is_lenient(b))
        return;
    if (other != nullptr)
        refuse_twice(b, decl, other);
    if (b->failed)
        return;
    map_put(&b->symbols, buffer_slice(&b->key), decl);
    if (decl->kind != PB_IS_FIELD && decl->kind != PB_IS_CONSTANT)
        decl->full_name = arena_printf(b->arena, "%.*s%s%.*s", SLICE_ARG(scope->full_name),
                                       scope == b->root ? "" : ".", SLICE_ARG(decl->name));
}

/* protoc calls it _name, with an X in front for as long as that is taken. */
static void declare_own_oneof(struct pb_build *b, struct pb_decl *scope, struct pb_field *f)
{
    struct slice name = f->decl.name;
    if (name.data[0] != '_')
        name = arena_printf(b->arena, "_%.*s", SLICE_ARG(name));
    while (pb_member_find(b, scope, name) != nullptr)
        name = arena_printf(b->arena, "X%.*s", SLICE_ARG(name));
    f->own_oneof = pb_decl_new(b, sizeof(*f->own_oneof), PB_IS_ONEOF, f->decl.place);
    f->own_oneof->name = name;
    map_put(&b->symbols, buffer_slice(&b->key), f->own_oneof);
}

static void declare_members(struct pb_build *b, struct pb_decl *scope, struct pb_message *m,
                            int depth)
{
    if (!pb_may_nest(b, m->decl.place, depth))
        return;
    PB_FOR_EACH (f, m->fields)
        declare(b, scope, &f->decl);
    PB_FOR_EACH (f, m->extensions)
        declare(b, scope, &f->decl);
    PB_FOR_EACH (oneof, m->oneofs)
        declare(b, scope, &oneof->decl);
    PB_FOR_EACH (range, m->extension_ranges)
        list_decl(b, m->decl.scope, &range->decl);
    PB_FOR_EACH (nested, m->nested) {
        declare(b, scope, &nested->decl);
        declare_members(b, &nested->decl, nested, depth + 1);
    }
    PB_FOR_EACH (e, m->enums) {
        declare(b, scope, &e->decl);
        PB_FOR_EACH (c, e->constants)
            declare(b, scope, &c->decl);
    }
    PB_FOR_EACH (f, m->fields)
        if (f->label == PB_OPTIONAL && b->file->is_proto3 && !b->failed)
            declare_own_oneof(b, scope, f);
}

static struct pb_decl *declare_package(struct pb_build *b)
{
    struct pb_decl *scope = b->root;
    for (struct slice rest = b->file->package; !slice_is_null(rest) && !b->failed;) {
        struct slice name = take_part(&rest);
        struct pb_decl *package = pb_member_find(b, scope, name);
        if (package == nullptr || package->kind != PB_IS_PACKAGE) {
            package = pb_decl_new(b, sizeof(*package), PB_IS_PACKAGE, b->file->top.decl.place);
            package->name = name;
            declare(b, scope, package);
        }
        scope = package;
    }
    return scope;
}

/* descriptor.proto gains names with each version of protoc, and a schema that was written for an
 * older one may have them already. So the built-in file has a scope of its own, and its package
 * shows only those of its names that no other file declares. */
static void declare_standard(struct pb_build *b, struct pb_decl *package)
{
    if (b->standard == nullptr) {
        b->standard = pb_decl_new(b, sizeof(*b->standard), PB_IS_PACKAGE, package->place);
        b->standard->scope = package;
        b->standard->full_name = package->full_name;
    }
    declare_members(b, b->standard, &b->file->top, 0);
    PB_FOR_EACH (decl, b->file->decls)
        if (decl->scope == b->standard && pb_member_find(b, package, decl->name) == nullptr)
            map_put(&b->symbols, buffer_slice(&b->key), decl);
}

void pb_declare_file(struct pb_build *b)
{
    struct pb_decl *package = declare_package(b);
    list_decl(b, package, &b->file->top.decl);
    if (b->file->gives_way)
        declare_standard(b, package);
    else
        declare_members(b, package, &b->file->top, 0);
    PB_FOR_EACH (service, b->file->services) {
        declare(b, package, &service->decl);
        PB_FOR_EACH (method, service->methods)
            declare(b, &service->decl, &method->decl);
    }
}
