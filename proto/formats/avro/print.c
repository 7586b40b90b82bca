/* Prints a schema as Java's Schema.toString() does. Types of its references appear by name. */
#include "proto/base/map.h"
#include "proto/base/vec.h"
#include "proto/formats/avro/avro.h"
#include "proto/formats/decimal.h"

struct printer {
    struct buffer *out;
    struct map printed; /* names */
    struct slice space;
    int depth;
    bool is_sorted;
    bool is_outline; /* without docs, aliases, and the definitions of other types */
    bool is_meaning; /* SCHEMA_MEANING */
    bool is_cut;     /* at the limit of the depth */
};

/* Keys that are not the user's own properties. The first one counts only for enums. */
static const char *const TYPE_KEYS[] = {"default", "type",    "name",   "namespace",
                                        "doc",     "aliases", "fields", "symbols",
                                        "items",   "values",  "size",   nullptr};
static const char *const FIELD_KEYS[] = {"name",  "type",    "doc",  "default",
                                         "order", "aliases", nullptr};

static void type_print(struct printer *p, const struct avro_type *t);

static bool is_property(const struct json *value, const char *const *keys)
{
    while (*keys != nullptr && !slice_equals_text(value->key, *keys))
        keys++;
    return *keys == nullptr;
}

static bool has_properties(const struct avro_type *t)
{
    const struct json *at = t->source->first;
    while (at != nullptr && !is_property(at, TYPE_KEYS + 1))
        at = at->next;
    return at != nullptr;
}

static void properties_print(struct printer *p, const struct json *source, const char *const *keys)
{
    const struct json **items = json_items(source, p->is_sorted);
    for (const struct json **at = items; *at != nullptr; at++) {
        if (is_property(*at, keys)) {
            json_key_slice(p->out, (*at)->key);
            json_write(p->out, *at, p->is_sorted);
        }
    }
    free(items);
}

static void text_print(struct printer *p, const struct json *source, const char *key)
{
    struct slice text = avro_text(source, key);
    if (!slice_is_null(text))
        json_key_text(p->out, key, text);
}

static void name_print(struct printer *p, struct slice name)
{
    bool is_near =
        slice_equal(avro_space(name), p->space) && avro_kind_of(avro_plain(name)) == AVRO_UNDEFINED;
    json_text(p->out, is_near ? avro_plain(name) : name);
}

/* Java drops the dot of ".Name". The printed schema would then have another alias. */
static void alias_print(struct printer *p, struct slice name)
{
    struct buffer dotted = {0};
    if (p->space.size > 0 && avro_space(name).size == 0)
        buffer_append(&dotted, ".", 1);
    buffer_append_slice(&dotted, name);
    name_print(p, buffer_slice(&dotted));
    buffer_deinit(&dotted);
}

static int by_text(const void *a, const void *b)
{
    const struct json *const *x = a, *const *y = b;
    return slice_compare((*x)->text, (*y)->text);
}

static void aliases_print(struct printer *p, const struct json *first, bool of_type)
{
    if (first == nullptr || p->is_outline)
        return;
    const struct json list = {.kind = JSON_LIST, .first = (struct json *)first};
    const struct json **aliases = json_items(&list, false);
    if (p->is_meaning)
        qsort(aliases, json_count(&list), sizeof(*aliases), by_text);
    json_key(p->out, "aliases");
    json_open(p->out, '[');
    for (const struct json **at = aliases; *at != nullptr; at++) {
        if (of_type)
            alias_print(p, (*at)->text);
        else
            json_text(p->out, (*at)->text);
    }
    json_close(p->out, ']');
    free(aliases);
}

/* The order of a default's keys has no meaning. And JavaScript and Go write 1.0 as 1. */
static void meaning_print(struct buffer *out, const struct json *value)
{
    __int128 whole;
    bool is_map = value->kind == JSON_MAP;
    if (value->kind == JSON_NUMBER && decimal_read_whole(value->text, &whole) &&
        whole == (int64_t)whole) {
        json_number(out, (int64_t)whole);
    } else if (value->first == nullptr) {
        json_write(out, value, false);
    } else {
        const struct json **items = json_items(value, is_map);
        json_open(out, is_map ? '{' : '[');
        for (const struct json **at = items; *at != nullptr; at++) {
            if (is_map)
                json_key_slice(out, (*at)->key);
            meaning_print(out, *at);
        }
        json_close(out, is_map ? '}' : ']');
        free(items);
    }
}

static void field_print(struct printer *p, const struct avro_member *m)
{
    json_open(p->out, '{');
    json_key_text(p->out, "name", m->name);
    json_key(p->out, "type");
    type_print(p, m->type);
    if (!p->is_outline)
        text_print(p, m->source, "doc");
    if (m->fallback != nullptr) {
        json_key(p->out, "default");
        if (p->is_meaning)
            meaning_print(p->out, m->fallback);
        else
            json_write(p->out, m->fallback, false);
    }
    if (!slice_equals_text(avro_text(m->source, "order"), "ascending"))
        text_print(p, m->source, "order");
    aliases_print(p, m->aliases, false);
    properties_print(p, m->source, FIELD_KEYS);
    json_close(p->out, '}');
}

static void members_print(struct printer *p, const struct avro_type *t)
{
    json_open(p->out, '[');
    FOR_EACH (m, t->members, t->count) {
        if (t->kind == AVRO_RECORD)
            field_print(p, m);
        else if (t->kind == AVRO_ENUM)
            json_raw(p->out, m->quoted);
        else
            type_print(p, m->type);
    }
    json_close(p->out, ']');
}

static void named_print(struct printer *p, const struct avro_type *t)
{
    json_key_text(p->out, "name", avro_plain(t->name));
    if (!slice_equal(avro_space(t->name), p->space))
        json_key_text(p->out, "namespace", avro_space(t->name));
    p->space = avro_space(t->name);
    if (!p->is_outline)
        text_print(p, t->source, "doc");
    if (t->kind == AVRO_FIXED) {
        json_key_number(p->out, "size", (int64_t)t->count);
        return;
    }
    json_key(p->out, t->kind == AVRO_ENUM ? "symbols" : "fields");
    members_print(p, t);
    if (t->has_fallback)
        text_print(p, t->source, "default");
}

static void definition_print(struct printer *p, const struct avro_type *t)
{
    struct slice outer = p->space;
    p->depth++;
    json_open(p->out, '{');
    text_print(p, t->source, "type");
    if (t->kind >= AVRO_RECORD) {
        named_print(p, t);
    } else if (t->items != nullptr) {
        json_key(p->out, t->kind == AVRO_ARRAY ? "items" : "values");
        type_print(p, t->items);
    }
    properties_print(p, t->source, TYPE_KEYS + (t->kind != AVRO_ENUM));
    aliases_print(p, t->aliases, true);
    json_close(p->out, '}');
    p->depth--;
    p->space = outer;
}

static void type_print(struct printer *p, const struct avro_type *t)
{
    if (p->depth > SCHEMA_JSON_DEPTH_MAX)
        p->is_cut = true; /* the parser refuses that, unless it lies in the references */
    else if (t->kind == AVRO_UNION)
        members_print(p, t);
    else if (t->kind <= AVRO_STRING && !has_properties(t))
        json_text(p->out, t->name);
    else if (t->kind >= AVRO_RECORD && (p->is_outline || (t->is_imported && !p->is_meaning) ||
                                        map_put(&p->printed, t->name, p) != nullptr))
        name_print(p, t->name);
    else
        definition_print(p, t);
}

void avro_print(const void *parsed, enum schema_form form, struct buffer *out)
{
    struct printer p = {.out = out, .is_meaning = form == SCHEMA_MEANING};
    p.is_sorted = form == SCHEMA_NORMALIZED || p.is_meaning;
    type_print(&p, parsed);
    if (p.is_meaning && p.is_cut)
        buffer_clear(out);
    map_deinit(&p.printed);
}

bool avro_prints_alike(const struct avro_type *a, const struct avro_type *b)
{
    struct buffer x = {0}, y = {0};
    definition_print(&(struct printer){.out = &x, .is_sorted = true, .is_outline = true}, a);
    definition_print(&(struct printer){.out = &y, .is_sorted = true, .is_outline = true}, b);
    bool are_alike = slice_equal(buffer_slice(&x), buffer_slice(&y));
    buffer_deinit(&x);
    buffer_deinit(&y);
    return are_alike;
}
