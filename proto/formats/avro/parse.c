/* Builds the types of a schema from its JSON, whose depth bounds the recursion. */
#include "proto/base/map.h"
#include "proto/base/vec.h"
#include "proto/formats/avro/avro.h"

struct parser {
    struct arena *arena;
    struct buffer *why;
    struct map named; /* struct avro_type, by full name */
    struct map open;  /* those whose definition has not ended */
    const struct avro_type *primitives[AVRO_STRING + 1];
    struct slice space;
    const struct avro_path *path;
    bool is_import, is_lenient, looked_ahead;
};

#define REFUSE(p, ...) avro_refuse((p)->why, (p)->path, __VA_ARGS__)
#define QUOTED         "\"" SLICE_FMT "\""

static const struct avro_type *type_parse(struct parser *p, const struct json *source);

/* The tree is the parser's own, which brings some values into one spelling. */
static struct json *own(const struct json *map, const char *key)
{
    return (struct json *)json_get(map, key);
}

/* --- Names --- */

static bool is_letter(uint8_t c)
{
    return c == '_' || c >= 0x80 || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

static bool size_check(struct parser *p, struct slice name)
{
    return name.size <= AVRO_NAME_MAX || REFUSE(p, "a name has more than %d bytes", AVRO_NAME_MAX);
}

static bool name_check(struct parser *p, struct slice name, bool has_dots)
{
    bool good = true, is_first = true;
    FOR_EACH (c, name.data, name.size) {
        good &=
            is_letter(*c) || (!is_first && ((*c >= '0' && *c <= '9') || (has_dots && *c == '.')));
        is_first = *c == '.';
    }
    if (p->is_lenient || (good && !is_first))
        return size_check(p, name);
    return REFUSE(p, QUOTED " is not a valid name; use letters, digits and _, and no digit first",
                  SLICE_ARG(avro_excerpt(name)));
}

static struct slice full_name(struct parser *p, struct slice space, struct slice name)
{
    struct slice plain = avro_plain(name);
    if (plain.size < name.size)
        return avro_space(name).size > 0 ? name : plain;
    if (space.size == 0)
        return name;
    uint8_t *full = arena_need(p->arena, space.size + 1 + name.size);
    memcpy(full, space.data, space.size);
    full[space.size] = '.';
    memcpy(full + space.size + 1, name.data, name.size);
    return slice_of(full, space.size + 1 + name.size);
}

/* schema_parse() gives the reason. */
static bool has_room(const struct parser *p)
{
    return p->arena->used_bytes <= SCHEMA_MEMORY_MAX;
}

static bool aliases_parse(struct parser *p, const struct json *source, bool of_type,
                          const struct json **out)
{
    struct json *list = own(source, "aliases");
    if (list == nullptr)
        return true;
    bool good = list->kind == JSON_LIST;
    for (const struct json *at = list->first; at != nullptr; at = at->next)
        good &= at->kind == JSON_STRING;
    if (!good)
        return REFUSE(p, "\"aliases\" must be a list of strings");
    struct map seen = {0};
    for (struct json **link = &list->first, *at; good && (at = *link) != nullptr;) {
        if (of_type)
            at->text = full_name(p, p->space, at->text);
        good = has_room(p) && size_check(p, at->text);
        if (map_put(&seen, at->text, at) != nullptr)
            *link = at->next;
        else
            link = &at->next;
    }
    map_deinit(&seen);
    *out = list->first;
    return good;
}

/* --- Members --- */

static struct slice quote(struct parser *p, struct slice name, const char *before,
                          const char *after)
{
    struct buffer text = {0};
    json_text(&text, name);
    struct slice quoted =
        arena_printf(p->arena, "%s" SLICE_FMT "%s", before, SLICE_ARG(buffer_slice(&text)), after);
    buffer_deinit(&text);
    return quoted;
}

static bool order_parse(struct parser *p, struct json *order)
{
    static const char *const ORDERS[] = {"ascending", "descending", "ignore"};
    for (size_t i = 0; order != nullptr && i < ARRAY_COUNT(ORDERS); i++) {
        if (order->kind == JSON_STRING &&
            slice_equal_any_case(order->text, slice_from_text(ORDERS[i]))) {
            order->text = slice_from_text(ORDERS[i]);
            return true;
        }
    }
    return order == nullptr || REFUSE(p, "\"order\" must be ascending, descending or ignore");
}

static const struct avro_type *type_at(struct parser *p, const struct json *source, const char *key)
{
    const struct json *type = json_get(source, key);
    if (type == nullptr)
        REFUSE(p, "\"%s\" is missing", key);
    return type != nullptr ? type_parse(p, type) : nullptr;
}

static bool field_parse(struct parser *p, const struct avro_type *t, struct avro_member *m)
{
    m->name = avro_text(m->source, "name");
    if (slice_is_null(m->name))
        return REFUSE(p, "field %td of " SLICE_FMT " needs a \"name\"", m - t->members + 1,
                      SLICE_ARG(t->name));
    if (!name_check(p, m->name, false))
        return false;
    m->quoted = quote(p, m->name, m == t->members ? "" : ",", ":");
    struct avro_path path = {.parent = p->path, .name = m->name};
    p->path = &path;
    m->type = type_at(p, m->source, "type");
    bool good = m->type != nullptr && order_parse(p, own(m->source, "order")) &&
                aliases_parse(p, m->source, false, &m->aliases);
    p->path = path.parent;
    struct json *fallback = own(m->source, "default");
    if (good && fallback != nullptr && fallback->kind == JSON_STRING &&
        (m->type->kind == AVRO_FLOAT || m->type->kind == AVRO_DOUBLE))
        avro_real_respell(p->arena, fallback);
    m->fallback = fallback;
    return good;
}

static bool symbol_parse(struct parser *p, const struct avro_type *t, struct avro_member *m)
{
    if (m->source->kind != JSON_STRING)
        return REFUSE(p, "the symbols of " SLICE_FMT " must be strings", SLICE_ARG(t->name));
    m->name = m->source->text;
    m->quoted = quote(p, m->name, "", "");
    return name_check(p, m->name, false);
}

static bool branch_parse(struct parser *p, struct avro_member *m)
{
    if (m->source->kind == JSON_LIST)
        return REFUSE(p, "a union cannot hold a union; list all types in one");
    m->type = type_parse(p, m->source);
    if (m->type != nullptr)
        m->name = m->type->name;
    return m->type != nullptr;
}

static int by_name(const void *a, const void *b)
{
    const struct avro_member *const *x = a, *const *y = b;
    return slice_compare((*x)->name, (*y)->name);
}

/* They are listed under `key`, or, for NULL, in the type's JSON itself. */
static bool members_parse(struct parser *p, struct avro_type *t, const char *key)
{
    const struct json *list = key != nullptr ? json_get(t->source, key) : t->source;
    if (list == nullptr || list->kind != JSON_LIST)
        return REFUSE(p, SLICE_FMT " needs a list of \"%s\"", SLICE_ARG(t->name), key ? key : "");
    t->members = arena_need(p->arena, json_count(list) * sizeof(*t->members));
    t->by_name = arena_need(p->arena, json_count(list) * sizeof(*t->by_name));
    for (const struct json *at = list->first; at != nullptr; at = at->next) {
        struct avro_member *m = &t->members[t->count];
        t->by_name[t->count++] = m;
        m->source = at;
        bool good = t->kind == AVRO_RECORD ? field_parse(p, t, m)
                    : t->kind == AVRO_ENUM ? symbol_parse(p, t, m)
                                           : branch_parse(p, m);
        if (!good || !has_room(p))
            return false;
    }
    qsort(t->by_name, t->count, sizeof(*t->by_name), by_name);
    for (size_t i = 1; i < t->count; i++)
        if (slice_equal(t->by_name[i - 1]->name, t->by_name[i]->name))
            return REFUSE(p, "%s" SLICE_FMT " has " QUOTED " twice", key ? "" : "the ",
                          SLICE_ARG(t->name), SLICE_ARG(t->by_name[i]->name));
    return true;
}

/* --- Types --- */

static struct avro_type *type_new(struct parser *p, enum avro_kind kind, struct slice name,
                                  const struct json *source)
{
    struct avro_type *t = arena_need(p->arena, sizeof(*t));
    *t = (struct avro_type){.kind = kind, .name = name, .source = source};
    return t;
}

static bool enum_parse(struct parser *p, struct avro_type *t)
{
    struct slice fallback = avro_text(t->source, "default");
    t->has_fallback = !slice_is_null(fallback);
    if (!members_parse(p, t, "symbols"))
        return false;
    return !t->has_fallback || p->is_lenient || avro_member_find(t, fallback) != nullptr ||
           REFUSE(p, "the default of " SLICE_FMT " is not one of its symbols", SLICE_ARG(t->name));
}

static bool fixed_parse(struct parser *p, struct avro_type *t)
{
    const struct json *size = json_get(t->source, "size");
    int64_t count;
    if (size == nullptr || size->kind != JSON_NUMBER ||
        !slice_to_number(size->text, 0, INT32_MAX, &count))
        return REFUSE(p, SLICE_FMT " needs a \"size\", as a number of bytes", SLICE_ARG(t->name));
    t->count = (size_t)count;
    avro_logical_find(t);
    return true;
}

static bool name_parse(struct parser *p, struct avro_type *t)
{
    struct slice name = avro_text(t->source, "name"), space = avro_text(t->source, "namespace");
    if (slice_is_null(name))
        return REFUSE(p, "the " SLICE_FMT " needs a \"name\"", SLICE_ARG(t->name));
    t->name = full_name(p, slice_is_null(space) ? p->space : space, name);
    if (avro_kind_of(t->name) <= AVRO_STRING)
        return REFUSE(p, QUOTED " is the name of a primitive type", SLICE_ARG(t->name));
    if (map_find(&p->open, t->name) != nullptr)
        return REFUSE(p, SLICE_FMT " is defined inside itself; write only its name there",
                      SLICE_ARG(t->name));
    return name_check(p, t->name, true);
}

/* A name may be defined again in the same way, as when two references both contain a type. */
static const struct avro_type *named_parse(struct parser *p, struct avro_type *t)
{
    if (!name_parse(p, t))
        return nullptr;
    t->is_imported = p->is_import;
    struct avro_type *known = map_find(&p->named, t->name);
    if (known == nullptr) {
        map_put(&p->named, t->name, t);
        known = t;
    } else if (known->kind == AVRO_UNDEFINED) {
        *known = *t;
        t = known;
    }
    struct slice outer = p->space;
    p->space = avro_space(t->name);
    map_put(&p->open, t->name, t);
    bool good = t->kind == AVRO_RECORD ? members_parse(p, t, "fields")
                : t->kind == AVRO_ENUM ? enum_parse(p, t)
                                       : fixed_parse(p, t);
    good = good && aliases_parse(p, t->source, true, &t->aliases);
    map_remove(&p->open, t->name);
    p->space = outer;
    if (good && t != known && !avro_prints_alike(t, known))
        good =
            REFUSE(p, SLICE_FMT " has two different definitions; rename one", SLICE_ARG(t->name));
    return good ? known : nullptr;
}

static const struct avro_type *type_find(struct parser *p, const struct json *name)
{
    enum avro_kind kind = avro_kind_of(name->text);
    if (kind <= AVRO_STRING) {
        if (p->primitives[kind] == nullptr)
            p->primitives[kind] = type_new(p, kind, name->text, name);
        return p->primitives[kind];
    }
    struct slice full = full_name(p, p->space, name->text);
    struct avro_type *t = map_find(&p->named, full);
    if (t == nullptr)
        t = map_find(&p->named, name->text);
    if (t == nullptr && kind != AVRO_UNDEFINED && kind != AVRO_UNION) {
        REFUSE(p, "this type needs an object of its own: \"type\": {\"type\": " QUOTED ", ...}",
               SLICE_ARG(name->text));
    } else if (t == nullptr && size_check(p, full)) {
        t = type_new(p, AVRO_UNDEFINED, full, name);
        map_put(&p->named, full, t);
        p->looked_ahead = true;
    }
    return t;
}

static const struct avro_type *type_parse(struct parser *p, const struct json *source)
{
    if (source->kind == JSON_STRING)
        return type_find(p, source);
    if (source->kind == JSON_LIST) {
        struct avro_type *t = type_new(p, AVRO_UNION, SLICE("union"), source);
        return members_parse(p, t, nullptr) ? t : nullptr;
    }
    struct slice name = avro_text(source, "type");
    if (slice_is_null(name)) {
        REFUSE(p, "a type must be a name in quotes, a list of types, or an object whose \"type\" "
                  "is a name");
        return nullptr;
    }
    enum avro_kind kind = slice_equals_text(name, "error") ? AVRO_RECORD : avro_kind_of(name);
    if (kind == AVRO_UNDEFINED || kind == AVRO_UNION)
        return type_find(p, json_get(source, "type"));
    struct avro_type *t = type_new(p, kind, name, source);
    if (kind >= AVRO_RECORD)
        return named_parse(p, t);
    if (kind <= AVRO_STRING) {
        avro_logical_find(t);
        return t;
    }
    t->items = type_at(p, source, kind == AVRO_ARRAY ? "items" : "values");
    return t->items != nullptr ? t : nullptr;
}

/* --- The whole schema --- */

static const struct avro_type *text_parse(struct parser *p, struct slice text)
{
    const struct json *source = avro_json_read(p->arena, text, p->why);
    return source != nullptr ? type_parse(p, source) : nullptr;
}

static bool imports_parse(struct parser *p, const struct schema_source *source)
{
    FOR_EACH (import, source->imports, source->imports_count) {
        if (text_parse(p, import->text) != nullptr)
            continue;
        if (has_room(p))
            buffer_printf(p->why, " (in the reference " QUOTED ")",
                          SLICE_ARG(avro_excerpt(import->name)));
        return false;
    }
    return true;
}

static bool types_check(struct parser *p)
{
    size_t steps = 0;
    MAP_FOR_EACH (entry, &p->named) {
        const struct avro_type *t = entry->value;
        if (t->kind == AVRO_UNDEFINED)
            return REFUSE(p,
                          "the type " QUOTED " is not known; define " SLICE_FMT
                          ", or add a reference to its schema",
                          SLICE_ARG(t->source->text), SLICE_ARG(t->name));
    }
    MAP_FOR_EACH (entry, &p->named) {
        const struct avro_type *t = entry->value;
        if (t->kind == AVRO_RECORD && !t->is_imported && !p->is_lenient &&
            !avro_defaults_fit(t, &steps, p->why))
            return false;
    }
    return true;
}

/* A type is printed where it is first used, which may be deeper than where it was defined. */
static bool print_check(struct parser *p, const struct avro_type *root)
{
    struct buffer text = {0};
    avro_print(root, SCHEMA_PRINTED, &text);
    bool good = json_is_valid(buffer_slice(&text), SCHEMA_JSON_DEPTH_MAX, &(size_t){0});
    buffer_deinit(&text);
    return good ||
           REFUSE(p, "the types are nested deeper than %d levels of JSON", SCHEMA_JSON_DEPTH_MAX);
}

const void *avro_parse(struct arena *arena, const struct schema_source *source, struct buffer *why)
{
    struct parser p = {.arena = arena, .why = why, .is_import = true, .is_lenient = true};
    bool good = imports_parse(&p, source);
    p.is_import = false;
    p.is_lenient = source->is_stored;
    const struct avro_type *root = good ? text_parse(&p, source->text) : nullptr;
    good = root != nullptr && types_check(&p) && (!p.looked_ahead || print_check(&p, root));
    map_deinit(&p.named);
    map_deinit(&p.open);
    return good ? root : nullptr;
}
