/* Checks the keywords of each schema that the root leads to, and stores them as its rules. */
#include "proto/formats/format.h"
#include "proto/formats/json_schema/references.h"
#include "proto/formats/json_schema/rules.h"

const struct js_keyword_info JS_KEYWORDS[] = {
#define KEYWORD(id, name, shape, draft) {name, SHAPE_##shape, draft},
#include "proto/formats/json_schema/keywords.def"
#undef KEYWORD
};

static const struct {
    const char *name;
    unsigned types;
} TYPES[] = {{"object", JS_OBJECT}, {"array", JS_ARRAY},     {"string", JS_STRING},
             {"number", JS_NUMBER}, {"integer", JS_INTEGER}, {"boolean", JS_BOOLEAN},
             {"null", JS_NULL}};

struct parser {
    struct arena *arena;
    struct js_schema *schema;
    struct js_references references;
    VEC(struct js_value *) found; /* all schemas; a queue, so that $refs need no stack */
    struct buffer *why;
    bool has_failed;
};

unsigned js_type_of(const struct js_value *v)
{
    static const unsigned OF_KIND[] = {[JSON_NULL] = JS_NULL,    [JSON_FALSE] = JS_BOOLEAN,
                                       [JSON_TRUE] = JS_BOOLEAN, [JSON_STRING] = JS_STRING,
                                       [JSON_LIST] = JS_ARRAY,   [JSON_MAP] = JS_OBJECT};
    if (v->kind == JSON_NUMBER)
        return js_number_is_whole(v->text) ? JS_INTEGER : JS_FRACTION;
    return OF_KIND[v->kind];
}

void js_types_show(unsigned types, struct buffer *out)
{
    types |= types & JS_FRACTION ? JS_INTEGER : 0;
    FOR_EACH (t, TYPES, ARRAY_COUNT(TYPES)) {
        if ((types & t->types) == t->types) {
            types &= ~t->types;
            buffer_printf(out, "%s%s", t->name, types != 0 ? " or " : "");
        }
    }
}

static void refuse(struct parser *p, const struct js_value *v, const char *reason)
{
    if (p->has_failed)
        return;
    p->has_failed = true;
    js_place_show(v, p->why);
    buffer_printf(p->why, ": ");
    js_value_show(v, p->why);
    buffer_printf(p->why, " %s", reason);
}

static void expect(struct parser *p, const struct js_value *v, bool is_right, const char *reason)
{
    if (!is_right)
        refuse(p, v, reason);
}

static void enqueue(struct parser *p, struct js_value *v)
{
    if (v->rules != nullptr || p->has_failed)
        return;
    v->rules = arena_alloc(p->arena, sizeof(*v->rules));
    expect(p, v, v->rules != nullptr, "is one schema too many: they need too much memory");
    vec_push(&p->found, v);
}

static void use_schema(struct parser *p, struct js_value *v)
{
    expect(p, v, js_type_of(v) & (JS_OBJECT | JS_BOOLEAN),
           "is not a schema. Write an object, such as {\"type\": \"string\"}");
    enqueue(p, v);
}

static const struct js_value *use_reference(struct parser *p, const struct js_value *ref)
{
    struct js_value *target =
        ref->kind == JSON_STRING ? js_references_find(&p->references, ref) : nullptr;
    if (target != nullptr)
        use_schema(p, target);
    else if (ref->text.size == 0 || ref->text.data[0] == '#')
        refuse(p, ref, "does not name a part of this schema");
    else
        refuse(p, ref,
               "was not found. Nothing is fetched: register that schema, and list it under this "
               "name in the references");
    return target;
}

static void use_schemas(struct parser *p, enum js_shape shape, struct js_value *v)
{
    if (shape == SHAPE_SCHEMA_LIST)
        expect(p, v, v->kind == JSON_LIST, "must be a list of schemas");
    else
        expect(p, v, v->kind == JSON_MAP, "must be an object");
    FOR_EACH (item, v->items, v->count) {
        if (shape == SHAPE_DEPENDENTS && item->kind == JSON_LIST)
            enqueue(p, item);
        else
            use_schema(p, item);
    }
}

/* Returns what the rules store for it. */
static const struct js_value *read_word(struct parser *p, enum js_shape shape, struct js_value *v)
{
    int sign = v->kind == JSON_NUMBER ? js_number_compare(v->text, SLICE("0")) : -1;
    switch (shape) {
    case SHAPE_REFERENCE:
        return use_reference(p, v);
    case SHAPE_SCHEMA:
        use_schema(p, v);
        break;
    case SHAPE_SCHEMA_LIST:
    case SHAPE_SCHEMA_MAP:
    case SHAPE_DEPENDENTS:
        use_schemas(p, shape, v);
        break;
    case SHAPE_VALUES:
        expect(p, v, v->kind == JSON_LIST, "must be a list");
        break;
    case SHAPE_NAMES:
        expect(p, v, v->kind == JSON_LIST, "must be a list of names, beside \"properties\"");
        FOR_EACH (item, v->items, v->count)
            expect(p, item, item->kind == JSON_STRING, "must be a string");
        break;
    case SHAPE_NUMBER:
        expect(p, v, v->kind == JSON_NUMBER, "must be a number");
        break;
    case SHAPE_FACTOR:
        expect(p, v, sign > 0, "must be a number above 0");
        break;
    case SHAPE_COUNT:
        expect(p, v, sign >= 0 && js_type_of(v) == JS_INTEGER, "must be a whole number from 0");
        break;
    case SHAPE_TEXT:
        expect(p, v, v->kind == JSON_STRING, "must be a string");
        break;
    case SHAPE_FLAG:
        expect(p, v, js_type_of(v) == JS_BOOLEAN, "must be true or false");
        return v->kind == JSON_TRUE ? v : nullptr;
    case SHAPE_ANYTHING:
        break;
    }
    return v;
}

static unsigned read_type(struct parser *p, const struct js_value *v)
{
    FOR_EACH (t, TYPES, ARRAY_COUNT(TYPES))
        if (slice_equals_text(v->text, t->name))
            return t->types;
    refuse(p, v, "is not a type. Use object, array, string, number, integer, boolean or null");
    return 0;
}

static unsigned read_types(struct parser *p, const struct js_value *v)
{
    unsigned types = 0;
    if (v == nullptr)
        return JS_ANY;
    if (v->kind != JSON_LIST || v->count == 0)
        return read_type(p, v);
    FOR_EACH (item, v->items, v->count)
        types |= read_type(p, item);
    return types;
}

static struct js_value *written(const struct js_value *schema, enum js_keyword k)
{
    return js_member(schema, slice_from_text(JS_KEYWORDS[k].name));
}

/* Moves what older drafts write in another way. */
static void modernize(struct parser *p, const struct js_value *v, struct js_value **words)
{
    int draft = v->scope->draft;
    if (words[JS_ITEMS] != nullptr && words[JS_ITEMS]->kind == JSON_LIST) {
        expect(p, words[JS_ITEMS], draft < 2020, "belongs into \"prefixItems\" in draft 2020-12");
        words[JS_PREFIX_ITEMS] = words[JS_ITEMS];
        words[JS_ITEMS] = js_member(v, SLICE("additionalItems"));
    }
    for (unsigned side = 0; side < 2; side++) {
        struct js_value *flag = written(v, JS_ABOVE + side);
        if (flag != nullptr && draft > 4) {
            expect(p, flag, js_type_of(flag) != JS_BOOLEAN,
                   "must be a number, unless \"$schema\" names draft 4");
        } else if (flag != nullptr && read_word(p, SHAPE_FLAG, flag) != nullptr) {
            words[JS_ABOVE + side] = words[JS_MINIMUM + side];
            words[JS_MINIMUM + side] = nullptr;
        }
    }
    if (draft > 7)
        words[JS_DEPENDENCIES] = nullptr;
    if (draft > 2019)
        words[JS_RECURSIVE_REF] = nullptr;
}

static void read_schema(struct parser *p, struct js_value *v)
{
    struct js_value *words[JS_KEYWORDS_COUNT] = {[JS_REF] = written(v, JS_REF)};
    int draft = v->scope->draft;
    expect(p, v, draft >= 4, "is of draft 3. Use draft 4, 6, 7, 2019-09 or 2020-12");
    v->rules->types = v->kind == JSON_FALSE ? 0 : JS_ANY;
    if (v->kind == JSON_LIST)
        words[JS_REQUIRED] = v;
    /* Up to draft 7, nothing counts beside a $ref. */
    if (v->kind == JSON_MAP && (draft > 7 || words[JS_REF] == nullptr)) {
        v->rules->types = read_types(p, js_member(v, SLICE("type")));
        for (enum js_keyword k = 0; k < JS_KEYWORDS_COUNT; k++)
            words[k] = draft >= JS_KEYWORDS[k].first_draft ? written(v, k) : nullptr;
        modernize(p, v, words);
    }
    for (enum js_keyword k = 0; k < JS_KEYWORDS_COUNT; k++)
        if (words[k] != nullptr)
            v->rules->words[k] = read_word(p, JS_KEYWORDS[k].shape, words[k]);
    if ((words[JS_RECURSIVE_REF] || words[JS_DYNAMIC_REF]) && p->references.has_rival_anchors)
        p->schema->flaw = SLICE("it overrides a dynamic anchor");
}

/* A schema that leads to itself for the same value would keep every validator busy for ever. */
static int measure(struct parser *p, const struct js_value *v, int depth)
{
    int height = v->rules->height;
    expect(p, v, height >= 0, "refers to itself without a property or an item in between");
    expect(p, v, depth + height < JSON_SCHEMA_DEPTH_MAX,
           "is in a chain of references that is too long");
    if (p->has_failed || height > 0)
        return height;
    v->rules->height = -1;
    for (enum js_keyword k = 0; k <= JS_NOT; k++) {
        FOR_EACH (inner, js_schemas(v, k), js_schemas_count(v, k)) {
            int below = measure(p, inner, depth + 1);
            height = MAX(height, below);
        }
    }
    return v->rules->height = height + 1;
}

static void read_document(struct parser *p, struct schema_import from, struct js_value *document)
{
    struct arena scratch;
    arena_init(&scratch, p->arena->limit_bytes);
    document->key = from.name.size > 0 ? from.name : SLICE("");
    const struct json *json = format_json_read(&scratch, from.text, p->why);
    p->has_failed = json == nullptr || !js_value_init(document, p->arena, json, p->why);
    arena_deinit(&scratch);
    if (p->has_failed) {
        buffer_printf(p->why, "%s", from.name.size > 0 ? ", in the reference " : "");
        js_text_show(document->key, p->why);
        return;
    }
    const struct js_value *unnamed = js_references_add(&p->references, document);
    expect(p, unnamed, unnamed == nullptr, "has an id that is too long, or needs too much memory");
}

const struct js_schema *js_parse(struct arena *arena, const struct schema_source *source,
                                 struct buffer *why)
{
    struct js_schema *s = arena_need(arena, sizeof(*s));
    struct parser p = {.arena = arena, .schema = s, .references.arena = arena, .why = why};
    s->documents_count = source->imports_count + 1;
    s->documents = arena_need(arena, s->documents_count * sizeof(*s->documents));
    read_document(&p, (struct schema_import){.text = source->text}, s->documents);
    for (size_t i = 0; i < source->imports_count && !p.has_failed; i++)
        read_document(&p, source->imports[i], &s->documents[i + 1]);
    bool is_json = !p.has_failed;
    size_t why_size = why->size;
    use_schema(&p, s->documents);
    for (size_t i = 0; i < p.found.count && !p.has_failed; i++)
        read_schema(&p, p.found.items[i]);
    for (size_t i = 0; i < p.found.count && !p.has_failed; i++)
        measure(&p, p.found.items[i], 0);
    js_references_deinit(&p.references);
    vec_deinit(&p.found);
    /* Other registries accept more, such as a $ref to the web. The records need no rules. */
    if (p.has_failed && is_json && source->is_stored) {
        s->flaw = arena_copy(arena, slice_of(why->data + why_size, why->size - why_size));
        why->size = why_size;
        return s;
    }
    return p.has_failed ? nullptr : s;
}
