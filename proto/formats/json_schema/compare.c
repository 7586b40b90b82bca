/* The logic of a comparison: types, listed values, branches, negations and conditions. */
#include "proto/formats/json_schema/proof.h"

constexpr int LINK_STEPS = 8;
constexpr int TAG_DEPTH = 2; /* how deep a property may lie that tells two objects apart */

static const struct js_link *link_new(struct js_proof *p, const struct js_value *schema,
                                      const struct js_link *next)
{
    struct js_link *link = arena_need(&p->arena, sizeof(*link));
    *link = (struct js_link){schema, next};
    return link;
}

struct js_facts js_with(struct js_proof *p, struct js_facts w, const struct js_value *schema)
{
    if (schema == nullptr || !js_spend(p, LINK_STEPS))
        return w;
    JS_FOR_EACH (part, p, w.parts)
        if (part->schema == schema)
            return w;
    w.types &= schema->rules->types;
    w.parts = link_new(p, schema, w.parts);
    for (enum js_keyword k = 0; k <= JS_ALL_OF; k++)
        FOR_EACH (inner, js_schemas(schema, k), js_schemas_count(schema, k))
            w = js_with(p, w, inner);
    return w;
}

bool js_covers_quietly(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    struct buffer *why = p->why;
    p->why = nullptr;
    bool holds = js_covers(p, reader, w);
    p->why = why;
    return holds;
}

bool js_covers_exactly(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    bool was_exact = p->is_exact;
    p->is_exact = true;
    bool holds = js_covers_quietly(p, reader, w);
    p->is_exact = was_exact;
    return holds;
}

/* --- That a schema accepts no value of the writer --- */

static bool is_apart(struct js_proof *p, const struct js_value *schema, struct js_facts w,
                     int depth);

static bool objects_are_apart(struct js_proof *p, const struct js_value *schema, struct js_facts w,
                              int depth)
{
    const struct js_value *names = js_word(schema, JS_REQUIRED);
    const struct js_value *properties = js_word(schema, JS_PROPERTIES);
    for (uint32_t i = 0; i < js_count(names) && js_spend(p, 1); i++)
        if (js_property_of(p, w, names->items[i].text).types == 0)
            return true;
    for (uint32_t i = 0; i < js_count(properties) && js_spend(p, 1); i++) {
        struct js_value name = js_string(properties->items[i].key);
        if ((js_has(p, names, &name) || js_requires(p, w, &name)) &&
            is_apart(p, &properties->items[i], js_property_of(p, w, name.text), depth - 1))
            return true;
    }
    return false;
}

static bool is_apart(struct js_proof *p, const struct js_value *schema, struct js_facts w,
                     int depth)
{
    struct js_facts both = js_with(p, w, schema);
    const struct js_value *values;
    uint32_t count;
    JS_FOR_EACH (part, p, both.parts) {
        if (part == w.parts)
            break;
        both.types &= ~js_types_apart(p, part->schema, w);
        if ((both.types & JS_OBJECT) && depth > 0 && objects_are_apart(p, part->schema, w, depth))
            both.types &= ~(unsigned)JS_OBJECT;
    }
    if (!js_values_of(p, both, &values, &count))
        return false;
    FOR_EACH (v, values, count)
        if (js_may_be(p, both, v))
            return false;
    return true;
}

static bool excludes(struct js_proof *p, const struct js_value *schema, struct js_facts w)
{
    if (is_apart(p, schema, w, TAG_DEPTH))
        return true;
    struct js_facts other = js_with(p, (struct js_facts){.types = w.types}, schema);
    JS_FOR_EACH (part, p, w.parts) {
        const struct js_value *refused = js_word(part->schema, JS_NOT);
        if (refused != nullptr && js_covers_exactly(p, refused, other))
            return true;
    }
    JS_FOR_EACH (chosen, p, w.chosen) {
        const struct js_value *branches = chosen->schema->parent;
        if (branches != js_word(branches->parent, JS_ONE_OF))
            continue;
        FOR_EACH (rival, branches->items, branches->count)
            if (rival != chosen->schema && js_covers_exactly(p, rival, other))
                return true;
    }
    return false;
}

/* --- The reader's keywords --- */

/* Without a "type" such schemas accept all that is no object, but their authors do not mean
 * that. */
static bool mean_objects(struct js_proof *p, const struct js_link *schemas)
{
    bool has_names = false;
    JS_FOR_EACH (part, p, schemas) {
        if (part->schema->rules->types != JS_ANY)
            return false;
        has_names |= js_word(part->schema, JS_PROPERTIES) || js_word(part->schema, JS_REQUIRED);
    }
    return has_names;
}

static bool means_objects(struct js_proof *p, const struct js_value *schema)
{
    return mean_objects(p, js_with(p, JS_NO_FACTS, schema).parts);
}

/* Whether the branch is sure to accept every value of the writer. A `format` leaves a doubt. */
static bool swallows(struct js_proof *p, const struct js_value *branch, struct js_facts w)
{
    if (!js_covers_exactly(p, branch, w) || means_objects(p, branch))
        return false;
    JS_FOR_EACH (part, p, js_with(p, JS_NO_FACTS, branch).parts)
        if (js_member(part->schema, SLICE("format")) != nullptr)
            return false;
    return true;
}

/* Returns another branch that stands in the way, or NULL. As in Confluent's registry, branches may
 * overlap. Otherwise no kind of event could be added to a oneOf of open objects, nor an array
 * beside another one. But if all values of a type fit two branches, none of them can be read any
 * more. */
static const struct js_value *rival_of(struct js_proof *p, const struct js_value *branch,
                                       struct js_facts w)
{
    if (w.types == JS_OBJECT && !p->is_exact)
        return nullptr;
    const struct js_value *choices = w.chosen != nullptr ? w.chosen->schema->parent : nullptr;
    bool may_overlap = !p->is_exact &&
                       (choices == nullptr || choices == js_word(choices->parent, JS_ONE_OF)) &&
                       (!means_objects(p, branch) || mean_objects(p, w.parts));
    FOR_EACH (other, branch->parent->items, branch->parent->count)
        if (other != branch && !excludes(p, other, w) && (!may_overlap || swallows(p, other, w)))
            return other;
    return nullptr;
}

/* The writer has one type here. Most branches keep their position, so the search begins there. */
static bool covers_by_branch(struct js_proof *p, const struct js_value *reader, enum js_keyword k,
                             struct js_facts w)
{
    const struct js_value *branches = js_word(reader, k), *rival = nullptr;
    size_t start = w.chosen ? (size_t)(w.chosen->schema - w.chosen->schema->parent->items) : 0;
    for (size_t i = 0; i < branches->count; i++) {
        const struct js_value *branch = &branches->items[(start + i) % branches->count];
        if (js_covers_quietly(p, branch, w) &&
            (k == JS_ANY_OF || (rival = rival_of(p, branch, w)) == nullptr))
            return true;
    }
    if (rival != nullptr)
        return js_obstacle(p, rival,
                           "a value of the writer may fit this branch and another one, which "
                           "oneOf forbids. Use anyOf");
    js_obstacle(p, branches,
                "no branch of the reader accepts every %t of the writer. Keep a branch for it",
                w.types);
    for (size_t i = 0; i < branches->count && js_goes_on(p, false); i++) {
        const struct js_value *branch = &branches->items[(start + i) % branches->count];
        if (!is_apart(p, branch, w, TAG_DEPTH)) {
            js_covers(p, branch, w); /* tells what the nearest branch lacks */
            break;
        }
    }
    return false;
}

static bool covers_branches(struct js_proof *p, const struct js_value *reader, enum js_keyword k,
                            struct js_facts w)
{
    if (js_word(reader, k) == nullptr || js_shares(p, reader, w, k, k))
        return true;
    for (unsigned type = JS_OBJECT, all = w.types; type > 0; type >>= 1) {
        w.types = all & type;
        if (w.types != 0 && !covers_by_branch(p, reader, k, w))
            return false;
    }
    return true;
}

static bool covers_condition(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    const struct js_value *test = js_word(reader, JS_IF);
    if (test == nullptr)
        return true;
    struct js_facts passing = js_with(p, w, test), failing = w;
    JS_FOR_EACH (part, p, w.parts) {
        const struct js_value *own = js_word(part->schema, JS_IF);
        if (own != nullptr && js_same(p, test, own)) {
            passing = js_with(p, passing, js_word(part->schema, JS_THEN));
            failing = js_with(p, failing, js_word(part->schema, JS_ELSE));
        }
    }
    return (excludes(p, test, w) || js_covers(p, js_word(reader, JS_THEN), passing)) &&
           (js_covers_exactly(p, test, w) || js_covers(p, js_word(reader, JS_ELSE), failing));
}

static bool covers_keywords(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    const struct js_value *refused = js_word(reader, JS_NOT);
    unsigned types = reader->rules->types;
    if (types == 0)
        return js_obstacle(
            p, reader, "the reader allows no value here, but the writer does. Keep it as it was");
    if (w.types & ~types)
        return js_obstacle(p, reader,
                           "the reader's type is %t, but the writer allows %t. Keep the type, or "
                           "let the reader accept both",
                           types, w.types & ~types);
    bool holds = js_covers_limits(p, reader, w);
    if ((w.types & JS_OBJECT) && js_goes_on(p, holds))
        holds &= js_covers_object(p, reader, w);
    if ((w.types & JS_ARRAY) && js_goes_on(p, holds))
        holds &= js_covers_array(p, reader, w);
    for (enum js_keyword k = 0; k <= JS_ALL_OF; k++)
        for (uint32_t i = 0; i < js_schemas_count(reader, k) && js_goes_on(p, holds); i++)
            holds &= js_covers(p, &js_schemas(reader, k)[i], w);
    for (enum js_keyword k = JS_ANY_OF; k <= JS_ONE_OF && js_goes_on(p, holds); k++)
        holds &= covers_branches(p, reader, k, w);
    if (refused != nullptr && js_goes_on(p, holds) && !excludes(p, refused, w))
        holds = js_obstacle(p, refused,
                            "the reader refuses such values, and the writer may allow some of "
                            "them. Keep it as it was");
    return js_goes_on(p, holds) && covers_condition(p, reader, w) && holds;
}

/* --- The writer's cases --- */

/* Then null, for example, fits two branches, and covers_by_branch() has to judge that. */
static bool has_branch_for_objects(struct js_proof *p, const struct js_value *reader)
{
    JS_FOR_EACH (part, p, js_with(p, JS_NO_FACTS, reader).parts)
        FOR_EACH (branch, js_schemas(part->schema, JS_ONE_OF),
                  js_schemas_count(part->schema, JS_ONE_OF))
            if (means_objects(p, branch))
                return true;
    return false;
}

/* Tries each value, if the writer lists them. Leaves the types in *w that are still in doubt. */
static bool covers_values(struct js_proof *p, const struct js_value *reader, struct js_facts *w)
{
    const struct js_value *values;
    uint32_t count;
    unsigned doubtful = 0;
    bool holds = true;
    if (!js_values_of(p, *w, &values, &count))
        return true;
    for (const struct js_value *v = values; count-- > 0 && js_goes_on(p, holds); v++) {
        enum js_answer answer = js_accepts(p, reader, v);
        if (answer == JS_YES || !js_may_be(p, *w, v))
            continue;
        doubtful |= js_type_of(v);
        if (answer == JS_NO && (p->is_exact || !has_branch_for_objects(p, reader)))
            holds = js_obstacle(p, reader,
                                "the writer allows the value %v, but the reader does not. Keep it "
                                "in both",
                                v);
    }
    w->types = doubtful;
    return holds;
}

const struct js_value *js_open_branches(struct js_proof *p, struct js_facts w)
{
    JS_FOR_EACH (part, p, w.parts) {
        for (enum js_keyword k = JS_ANY_OF; k <= JS_ONE_OF; k++) {
            const struct js_value *branches = js_word(part->schema, k);
            JS_FOR_EACH (chosen, p, branches != nullptr ? w.chosen : nullptr)
                if (chosen->schema->parent == branches)
                    branches = nullptr;
            if (branches != nullptr)
                return branches;
        }
    }
    return nullptr;
}

static bool covers_cases(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    if (!covers_values(p, reader, &w))
        return false;
    if (w.types == 0)
        return true;
    const struct js_value *branches = js_open_branches(p, w);
    struct buffer *why = p->why;
    p->why = branches != nullptr ? nullptr : why;
    bool holds = covers_keywords(p, reader, w);
    p->why = why;
    if (holds || branches == nullptr)
        return holds;
    FOR_EACH (branch, branches->items, branches->count) {
        struct js_facts one = js_with(p, w, branch);
        one.chosen = link_new(p, branch, w.chosen);
        if (!js_covers(p, reader, one))
            return false;
    }
    return true;
}

bool js_covers(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    if (reader == nullptr || w.types == 0)
        return js_spend(p, 1);
    JS_FOR_EACH (part, p, w.parts)
        if (js_same(p, reader, part->schema))
            return true;
    struct buffer key = {0};
    size_t flags = w.types << 1 | p->is_exact;
    bool holds;
    buffer_append_slice(&key, MAP_KEY(reader));
    JS_FOR_EACH (part, p, w.parts)
        buffer_append_slice(&key, MAP_KEY(part->schema));
    buffer_append_slice(&key, MAP_KEY(flags));
    JS_FOR_EACH (chosen, p, w.chosen)
        buffer_append_slice(&key, MAP_KEY(chosen->schema));
    struct js_claim *claim = js_claim_begin(p, buffer_slice(&key), &holds);
    buffer_deinit(&key);
    return claim != nullptr ? js_claim_end(p, claim, covers_cases(p, reader, w)) : holds;
}

static bool same_documents(const struct js_schema *a, const struct js_schema *b)
{
    bool same = a->documents_count == b->documents_count;
    for (size_t i = 0; same && i < a->documents_count; i++)
        same = slice_equal(a->documents[i].key, b->documents[i].key) &&
               js_value_compare(&a->documents[i], &b->documents[i]) == 0;
    return same;
}

bool js_reads(const struct js_schema *reader, const struct js_schema *writer, bool is_lenient,
              size_t *steps, struct buffer *why)
{
    struct js_proof p;
    if (same_documents(reader, writer))
        return true;
    const struct js_schema *flawed = reader->flaw.size > 0 ? reader : writer;
    if (flawed->flaw.size > 0) {
        buffer_printf(
            why,
            "the %s's schema cannot be compared, so a change needs the level NONE: " SLICE_FMT "\n",
            flawed == reader ? "reader" : "writer", SLICE_ARG(flawed->flaw));
        return false;
    }
    js_proof_init(&p, why);
    p.is_lenient = is_lenient;
    bool holds = js_covers(&p, reader->documents, js_with(&p, JS_NO_FACTS, writer->documents));
    if (p.steps_left < 0) {
        buffer_printf(why, "#: the comparison takes too many steps. Change less at once, or "
                           "register this version at the level NONE\n");
        holds = false;
    }
    *steps += (size_t)(JSON_SCHEMA_STEPS_MAX - p.steps_left);
    js_proof_deinit(&p);
    return holds;
}
