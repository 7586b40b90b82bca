/* Compares objects property by property, and arrays item by item. */
#include "proto/formats/json_schema/proof.h"

/* The schema for the properties or items that none of `listers` lists. */
struct rest {
    const struct js_value *schema;
    struct js_link listers;
};

static bool lists_conditionally(const struct js_value *schema)
{
    for (enum js_keyword k = JS_ANY_OF; k <= JS_DEPENDENT_SCHEMAS; k++)
        if (js_word(schema, k) != nullptr)
            return true;
    return js_word(schema, JS_CONTAINS) != nullptr;
}

/* `plain` is additionalProperties or items. Its "unevaluated" twin also spares what inner schemas
 * list. If that depends on the value, we take the reader as strict and the writer as open. */
static struct rest rest_of(struct js_proof *p, const struct js_value *schema, enum js_keyword plain,
                           bool is_writer)
{
    enum js_keyword twin = plain == JS_ITEMS ? JS_UNEVALUATED_ITEMS : JS_UNEVALUATED_PROPERTIES;
    struct rest own = {js_word(schema, plain), {schema, nullptr}};
    if (own.schema != nullptr || js_word(schema, twin) == nullptr)
        return own;
    const struct js_link *all = js_with(p, JS_NO_FACTS, schema).parts;
    JS_FOR_EACH (part, p, all) {
        const struct js_value *s = part->schema;
        if (js_word(s, plain) != nullptr || (s != schema && js_word(s, twin) != nullptr) ||
            (is_writer && lists_conditionally(s)))
            return own;
    }
    return all != nullptr ? (struct rest){js_word(schema, twin), *all} : own;
}

/* Then an open writer has no further properties, and a closed reader ignores those it lacks. A
 * branch of the writer may name more properties, so it has to be chosen first. */
static bool is_lenient(struct js_proof *p, struct js_facts w)
{
    return p->is_lenient && !p->is_exact && js_open_branches(p, w) == nullptr;
}

/* --- Properties with a name --- */

static enum js_answer is_listed(struct js_proof *p, const struct rest *rest, struct slice name)
{
    enum js_answer listed = JS_NO;
    JS_FOR_EACH (lister, p, &rest->listers) {
        const struct js_value *patterns = js_word(lister->schema, JS_PATTERN_PROPERTIES);
        if (js_find(p, js_word(lister->schema, JS_PROPERTIES), name) != nullptr)
            return JS_YES;
        FOR_EACH (pattern, js_items(patterns), js_count(patterns)) {
            enum js_answer found = js_matches(p, pattern->key, name);
            listed = MAX(listed, found);
        }
    }
    return listed;
}

struct js_facts js_property_of(struct js_proof *p, struct js_facts w, struct slice name)
{
    struct js_facts value = JS_NO_FACTS;
    struct js_value text = js_string(name);
    JS_FOR_EACH (part, p, w.parts) {
        const struct js_value *patterns = js_word(part->schema, JS_PATTERN_PROPERTIES);
        struct rest rest = rest_of(p, part->schema, JS_ADDITIONAL_PROPERTIES, true);
        value = js_with(p, value, js_find(p, js_word(part->schema, JS_PROPERTIES), name));
        FOR_EACH (pattern, js_items(patterns), js_count(patterns))
            if (js_matches(p, pattern->key, name) == JS_YES)
                value = js_with(p, value, pattern);
        if (rest.schema != nullptr && is_listed(p, &rest, name) == JS_NO)
            value = js_with(p, value, rest.schema);
        if (js_accepts(p, js_word(part->schema, JS_PROPERTY_NAMES), &text) == JS_NO)
            value.types = 0;
    }
    return value;
}

static bool is_named(struct js_proof *p, const struct js_link *schemas, struct slice name)
{
    JS_FOR_EACH (part, p, schemas)
        if (js_find(p, js_word(part->schema, JS_PROPERTIES), name) != nullptr)
            return true;
    return false;
}

static bool covers_property(struct js_proof *p, const struct js_value *reader,
                            const struct rest *rest, struct js_facts w, struct slice name)
{
    const struct js_value *own = js_find(p, js_word(reader, JS_PROPERTIES), name);
    const struct js_value *patterns = js_word(reader, JS_PATTERN_PROPERTIES);
    struct js_facts value = js_property_of(p, w, name);
    struct js_value text = js_string(name);
    if (value.types == 0)
        return true;
    bool is_free = value.parts == nullptr || value.parts->schema->count == 0;
    if (is_free && is_lenient(p, w) && !is_named(p, w.parts, name))
        return true;
    if (p->why != nullptr && is_free && !is_named(p, w.parts, name) &&
        !js_covers_quietly(p, own, value))
        return js_obstacle(
            p, own,
            "only the reader has the property %v. The writer's object is open, so "
            "its records may have any value under that name. Optional properties can "
            "be added if objects have \"additionalProperties\": false from their "
            "first version. An open object can gain properties at the level "
            "FORWARD, and lose them at BACKWARD. The compatibilityPolicy LENIENT allows both",
            &text);
    bool holds = js_covers(p, own, value);
    FOR_EACH (pattern, js_items(patterns), js_count(patterns))
        if (js_matches(p, pattern->key, name) != JS_NO)
            holds &= js_covers(p, pattern, value);
    if (rest->schema == nullptr || is_listed(p, rest, name) == JS_YES)
        return holds;
    if (rest->schema->kind == JSON_FALSE)
        return js_obstacle(p, reader,
                           "only the writer has the property %v, and the reader's object is "
                           "closed. Keep the property in both. A closed object can gain "
                           "properties at the level BACKWARD, and lose them at FORWARD",
                           &text);
    return js_covers(p, rest->schema, value) && holds;
}

/* --- All other properties --- */

static bool has_pattern(struct js_proof *p, const struct js_link *schemas, struct slice pattern)
{
    JS_FOR_EACH (part, p, schemas)
        if (js_find(p, js_word(part->schema, JS_PATTERN_PROPERTIES), pattern) != nullptr)
            return true;
    return false;
}

/* For the names that match no pattern of `spared`. Each falls under a pattern of the
 * writer or under its rest. One part of the writer that keeps all those in bounds is enough. */
static bool covers_unnamed(struct js_proof *p, const struct js_value *wanted,
                           const struct js_link *spared, struct js_facts w)
{
    struct rest best = {0};
    JS_FOR_EACH (part, p, w.parts) {
        struct rest rest = rest_of(p, part->schema, JS_ADDITIONAL_PROPERTIES, true);
        if (rest.schema != nullptr &&
            (best.schema == nullptr ||
             js_covers_quietly(p, wanted, js_with(p, JS_NO_FACTS, rest.schema))))
            best = rest;
    }
    if (js_count(best.schema) == 0 && (best.schema == nullptr || best.schema->kind != JSON_FALSE))
        return is_lenient(p, w) || js_covers_quietly(p, wanted, JS_NO_FACTS) ||
               js_obstacle(p, wanted,
                           "the reader restricts further properties, but the writer's object is "
                           "open. If no record has such properties, register this version at the "
                           "level NONE");
    bool holds = js_covers(p, wanted, js_with(p, JS_NO_FACTS, best.schema));
    JS_FOR_EACH (lister, p, &best.listers) {
        const struct js_value *patterns = js_word(lister->schema, JS_PATTERN_PROPERTIES);
        FOR_EACH (pattern, js_items(patterns), js_count(patterns)) {
            struct js_value text = js_string(pattern->key);
            if (!has_pattern(p, spared, pattern->key) &&
                !js_covers_quietly(p, wanted, js_with(p, JS_NO_FACTS, pattern)))
                holds = js_obstacle(p, wanted,
                                    "this may refuse the writer's properties that match %v. Keep "
                                    "the patterns as they were",
                                    &text);
        }
    }
    return holds;
}

static bool covers_pattern(struct js_proof *p, const struct js_value *pattern, struct js_facts w)
{
    struct js_facts value = JS_NO_FACTS;
    JS_FOR_EACH (part, p, w.parts) {
        const struct js_value *own = js_word(part->schema, JS_PATTERN_PROPERTIES);
        value = js_with(p, value, js_find(p, own, pattern->key));
    }
    return value.parts != nullptr ? js_covers(p, pattern, value)
                                  : covers_unnamed(p, pattern, nullptr, w);
}

static bool covers_properties(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    const struct js_value *own = js_word(reader, JS_PROPERTIES);
    const struct js_value *patterns = js_word(reader, JS_PATTERN_PROPERTIES);
    struct rest rest = rest_of(p, reader, JS_ADDITIONAL_PROPERTIES, false);
    bool holds = true;
    if (rest.schema != nullptr && rest.schema->kind == JSON_FALSE && is_lenient(p, w))
        rest.schema = nullptr;
    for (uint32_t i = 0; i < js_count(own) && js_goes_on(p, holds); i++)
        holds &= covers_property(p, reader, &rest, w, own->items[i].key);
    if (rest.schema == nullptr && patterns == nullptr)
        return holds;
    JS_FOR_EACH (part, p, w.parts) {
        const struct js_value *others = js_word(part->schema, JS_PROPERTIES);
        for (uint32_t i = 0; i < js_count(others) && js_goes_on(p, holds); i++)
            if (js_find(p, own, others->items[i].key) == nullptr)
                holds &= covers_property(p, reader, &rest, w, others->items[i].key);
    }
    for (uint32_t i = 0; i < js_count(patterns) && js_goes_on(p, holds); i++)
        holds &= covers_pattern(p, &patterns->items[i], w);
    return (rest.schema == nullptr || covers_unnamed(p, rest.schema, &rest.listers, w)) && holds;
}

/* --- Which properties there are --- */

bool js_requires(struct js_proof *p, struct js_facts w, const struct js_value *name)
{
    JS_FOR_EACH (part, p, w.parts)
        if (js_has(p, js_word(part->schema, JS_REQUIRED), name))
            return true;
    return false;
}

static bool covers_required(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    const struct js_value *names = js_word(reader, JS_REQUIRED);
    bool holds = true;
    for (uint32_t i = 0; i < js_count(names) && js_goes_on(p, holds); i++) {
        const struct js_value *name = &names->items[i];
        const struct js_value *property = js_find(p, js_word(reader, JS_PROPERTIES), name->text);
        if (!js_requires(p, w, name) && (p->is_exact || !js_member(property, SLICE("default"))))
            holds = js_obstacle(p, names,
                                "the reader requires the property %v, but the writer may leave it "
                                "out. Keep it as it was, or give the reader's property a default",
                                name);
    }
    return holds;
}

static bool covers_dependent(struct js_proof *p, const struct js_value *dependent,
                             struct js_facts w)
{
    if (js_property_of(p, w, dependent->key).types == 0)
        return true;
    JS_FOR_EACH (part, p, w.parts)
        for (enum js_keyword k = JS_DEPENDENCIES; k <= JS_DEPENDENT_REQUIRED; k++)
            w = js_with(p, w, js_find(p, js_word(part->schema, k), dependent->key));
    return js_covers(p, dependent, w);
}

bool js_covers_object(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    struct js_facts name = {.types = JS_STRING};
    w.types = JS_OBJECT;
    bool holds = covers_required(p, reader, w);
    holds &= js_goes_on(p, holds) && covers_properties(p, reader, w);
    for (enum js_keyword k = JS_DEPENDENCIES; k <= JS_DEPENDENT_REQUIRED; k++)
        for (uint32_t i = 0; i < js_schemas_count(reader, k) && js_goes_on(p, holds); i++)
            holds &= covers_dependent(p, &js_schemas(reader, k)[i], w);
    JS_FOR_EACH (part, p, w.parts)
        name = js_with(p, name, js_word(part->schema, JS_PROPERTY_NAMES));
    return js_covers(p, js_word(reader, JS_PROPERTY_NAMES), name) && holds;
}

/* --- Arrays --- */

static uint32_t longest_prefix(struct js_proof *p, const struct js_link *schemas)
{
    uint32_t count = 0;
    JS_FOR_EACH (part, p, schemas)
        count = MAX(count, js_schemas_count(part->schema, JS_PREFIX_ITEMS));
    return count;
}

static const struct js_value *item_of(struct js_proof *p, const struct js_value *schema,
                                      uint32_t index, bool is_writer)
{
    if (index < js_schemas_count(schema, JS_PREFIX_ITEMS))
        return &js_schemas(schema, JS_PREFIX_ITEMS)[index];
    struct rest rest = rest_of(p, schema, JS_ITEMS, is_writer);
    return index >= longest_prefix(p, &rest.listers) ? rest.schema : nullptr;
}

static bool covers_items(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    struct rest rest = rest_of(p, reader, JS_ITEMS, false);
    uint32_t ours = longest_prefix(p, &rest.listers), theirs = longest_prefix(p, w.parts);
    bool holds = true;
    /* The last index stands for all further ones. */
    for (uint32_t i = 0; i <= MAX(ours, theirs) && js_goes_on(p, holds); i++) {
        struct js_facts item = JS_NO_FACTS;
        JS_FOR_EACH (part, p, w.parts) {
            const struct js_value *most = js_word(part->schema, JS_MAX_ITEMS);
            item = js_with(p, item, item_of(p, part->schema, i, true));
            if (item.types == 0 || (most && slice_to_number(most->text, 0, i, &(int64_t){0})))
                return holds;
        }
        holds &= js_covers(p, item_of(p, reader, i, false), item);
    }
    return holds;
}

static struct slice count_of(const struct js_value *schema, enum js_keyword k, const char *usual)
{
    return js_word(schema, k) != nullptr ? js_word(schema, k)->text : slice_from_text(usual);
}

static bool keeps_contains(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    const struct js_value *wanted = js_word(reader, JS_CONTAINS);
    const struct js_value *most = js_word(reader, JS_MAX_CONTAINS);
    JS_FOR_EACH (part, p, w.parts) {
        const struct js_value *own = js_word(part->schema, JS_CONTAINS);
        const struct js_value *own_most = js_word(part->schema, JS_MAX_CONTAINS);
        if (own == nullptr || !js_covers_exactly(p, wanted, js_with(p, JS_NO_FACTS, own)) ||
            js_number_compare(count_of(part->schema, JS_MIN_CONTAINS, "1"),
                              count_of(reader, JS_MIN_CONTAINS, "1")) < 0)
            continue;
        if (most == nullptr || (own_most != nullptr && js_value_compare(own_most, most) <= 0 &&
                                js_same(p, wanted, own)))
            return true;
    }
    return false;
}

bool js_covers_array(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    const struct js_value *unique = js_word(reader, JS_UNIQUE_ITEMS);
    const struct js_value *contains = js_word(reader, JS_CONTAINS);
    bool holds = covers_items(p, reader, w);
    if (unique != nullptr && !js_shares(p, reader, w, JS_UNIQUE_ITEMS, JS_UNIQUE_ITEMS))
        holds = js_obstacle(p, unique,
                            "the reader needs unique items, but the writer may repeat them. Keep "
                            "it as it was");
    if (contains != nullptr && !keeps_contains(p, reader, w))
        holds = js_obstacle(p, contains,
                            "the writer may have too few or too many such items for the reader. "
                            "Keep it as it was");
    return holds;
}
