/* Bounds, factors, patterns, and the single values of an enum. */
#include <stdio.h>

#include "proto/formats/json_schema/proof.h"

static const struct bound {
    enum js_keyword keyword;
    unsigned types;
    int side; /* 1: a lower bound; -1: an upper one */
    bool is_exclusive;
} BOUNDS[] = {
    {JS_MINIMUM, JS_NUMBER, 1, false},        {JS_MAXIMUM, JS_NUMBER, -1, false},
    {JS_ABOVE, JS_NUMBER, 1, true},           {JS_BELOW, JS_NUMBER, -1, true},
    {JS_MIN_LENGTH, JS_STRING, 1, false},     {JS_MAX_LENGTH, JS_STRING, -1, false},
    {JS_MIN_ITEMS, JS_ARRAY, 1, false},       {JS_MAX_ITEMS, JS_ARRAY, -1, false},
    {JS_MIN_PROPERTIES, JS_OBJECT, 1, false}, {JS_MAX_PROPERTIES, JS_OBJECT, -1, false},
};

/* 1 if the number is within the limit, 0 if it is on it, and -1 if it is beyond it. */
static int margin(struct js_proof *p, const struct bound *b, const struct js_value *limit,
                  struct slice number)
{
    js_spend(p, 2 + (limit->text.size + number.size) / 4);
    return b->side * js_number_compare(number, limit->text);
}

static enum js_answer is_multiple(struct js_proof *p, struct slice number, struct slice factor)
{
    js_spend(p, 16 + number.size + factor.size);
    return js_number_is_multiple(number, factor);
}

/* --- One value --- */

static enum js_answer both(enum js_answer a, enum js_answer b)
{
    return MIN(a, b);
}

static bool is_within_bounds(struct js_proof *p, const struct js_value *schema,
                             const struct js_value *v)
{
    char digits[24];
    size_t count = v->count;
    for (size_t i = 0; i < v->text.size; i++)
        count += (v->text.data[i] & 0xc0) != 0x80;
    FOR_EACH (b, BOUNDS, ARRAY_COUNT(BOUNDS)) {
        const struct js_value *limit = js_word(schema, b->keyword);
        if (limit == nullptr || !(b->types & js_type_of(v)))
            continue;
        snprintf(digits, sizeof(digits), "%zu", count);
        struct slice number = v->kind == JSON_NUMBER ? v->text : slice_from_text(digits);
        if (margin(p, b, limit, number) < (int)b->is_exclusive)
            return false;
    }
    return true;
}

static enum js_answer accepts_alone(struct js_proof *p, const struct js_value *schema,
                                    const struct js_value *v)
{
    const struct js_value *const *words = schema->rules->words;
    if (!(schema->rules->types & js_type_of(v)) || !is_within_bounds(p, schema, v) ||
        (words[JS_ENUM] != nullptr && !js_has(p, words[JS_ENUM], v)))
        return JS_NO;
    if (words[JS_CONST] != nullptr && js_spend(p, words[JS_CONST]->size_bytes / 4) &&
        js_value_compare(words[JS_CONST], v) != 0)
        return JS_NO;
    if (v->kind == JSON_NUMBER && words[JS_MULTIPLE_OF] != nullptr)
        return is_multiple(p, v->text, words[JS_MULTIPLE_OF]->text);
    if (v->kind == JSON_STRING && words[JS_PATTERN] != nullptr)
        return js_matches(p, words[JS_PATTERN]->text, v->text);
    for (enum js_keyword k = JS_DEPENDENCIES; v->kind >= JSON_LIST && k < JS_KEYWORDS_COUNT; k++)
        if (words[k] != nullptr && (k <= JS_DEPENDENT_REQUIRED || k >= JS_UNIQUE_ITEMS))
            return JS_MAYBE;
    return JS_YES;
}

static enum js_answer accepts_by(struct js_proof *p, const struct js_value *schema,
                                 enum js_keyword k, const struct js_value *v)
{
    uint32_t count = js_schemas_count(schema, k), answers[JS_YES + 1] = {0};
    uint32_t least = k <= JS_ALL_OF ? count : 1, most = k == JS_ONE_OF ? 1 : count;
    FOR_EACH (inner, js_schemas(schema, k), count)
        answers[js_accepts(p, inner, v)]++;
    uint32_t sure = answers[JS_YES], possible = sure + answers[JS_MAYBE];
    if (sure > most || possible < least)
        return JS_NO;
    return sure >= least && possible <= most ? JS_YES : JS_MAYBE;
}

enum js_answer js_accepts(struct js_proof *p, const struct js_value *schema,
                          const struct js_value *v)
{
    if (schema == nullptr)
        return JS_YES;
    if (!js_spend(p, 4 + v->size_bytes / 4))
        return JS_MAYBE;
    enum js_answer answer = accepts_alone(p, schema, v);
    for (enum js_keyword k = 0; k <= JS_ONE_OF && answer != JS_NO; k++)
        if (js_word(schema, k) != nullptr)
            answer = both(answer, accepts_by(p, schema, k, v));
    if (js_word(schema, JS_NOT) != nullptr)
        answer = both(answer, JS_YES - js_accepts(p, js_word(schema, JS_NOT), v));
    if (js_word(schema, JS_IF) == nullptr)
        return answer;
    enum js_answer test = js_accepts(p, js_word(schema, JS_IF), v);
    const struct js_value *next = js_word(schema, test == JS_YES ? JS_THEN : JS_ELSE);
    return both(answer, test == JS_MAYBE ? JS_MAYBE : js_accepts(p, next, v));
}

bool js_may_be(struct js_proof *p, struct js_facts w, const struct js_value *v)
{
    if (!js_spend(p, 1 + v->text.size / 4) || !(w.types & js_type_of(v)))
        return false;
    JS_FOR_EACH (part, p, w.parts)
        if (js_accepts(p, part->schema, v) == JS_NO)
            return false;
    return true;
}

bool js_values_of(struct js_proof *p, struct js_facts w, const struct js_value **values,
                  uint32_t *count)
{
    static const struct js_value WORDS[] = {
        {.kind = JSON_NULL}, {.kind = JSON_FALSE}, {.kind = JSON_TRUE}};
    JS_FOR_EACH (part, p, w.parts) {
        const struct js_value *one = js_word(part->schema, JS_CONST);
        const struct js_value *list = js_word(part->schema, JS_ENUM);
        *values = one != nullptr ? one : js_items(list);
        *count = one != nullptr ? 1 : js_count(list);
        if (one != nullptr || list != nullptr)
            return true;
    }
    *values = WORDS;
    *count = ARRAY_COUNT(WORDS);
    return (w.types & ~(unsigned)(JS_NULL | JS_BOOLEAN)) == 0;
}

/* --- All values of the writer --- */

/* Whether the writer's own bounds keep it within this one. */
static bool keeps(struct js_proof *p, struct js_facts w, const struct bound *b,
                  const struct js_value *limit)
{
    if (b->types != JS_NUMBER && b->side > 0 && margin(p, b, limit, SLICE("0")) >= b->is_exclusive)
        return true;
    JS_FOR_EACH (part, p, w.parts) {
        FOR_EACH (own, BOUNDS, ARRAY_COUNT(BOUNDS)) {
            const struct js_value *number = js_word(part->schema, own->keyword);
            if (number != nullptr && own->types == b->types && own->side == b->side &&
                margin(p, b, limit, number->text) >= (b->is_exclusive && !own->is_exclusive))
                return true;
        }
    }
    return false;
}

unsigned js_types_apart(struct js_proof *p, const struct js_value *schema, struct js_facts w)
{
    unsigned types = 0;
    FOR_EACH (b, BOUNDS, ARRAY_COUNT(BOUNDS)) {
        const struct js_value *limit = js_word(schema, b->keyword);
        struct bound opposite = {b->keyword, b->types, -b->side, !b->is_exclusive};
        if (limit != nullptr && keeps(p, w, &opposite, limit))
            types |= b->types;
    }
    return types;
}

static bool keeps_factor(struct js_proof *p, struct js_facts w, struct slice factor)
{
    JS_FOR_EACH (part, p, w.parts) {
        const struct js_value *own = js_word(part->schema, JS_MULTIPLE_OF);
        if (own != nullptr && is_multiple(p, own->text, factor) == JS_YES)
            return true;
    }
    return !(w.types & JS_FRACTION) && is_multiple(p, SLICE("1"), factor) == JS_YES;
}

bool js_covers_limits(struct js_proof *p, const struct js_value *reader, struct js_facts w)
{
    const struct js_value *factor = js_word(reader, JS_MULTIPLE_OF);
    const struct js_value *pattern = js_word(reader, JS_PATTERN);
    bool holds = true;
    FOR_EACH (b, BOUNDS, ARRAY_COUNT(BOUNDS)) {
        const struct js_value *limit = js_word(reader, b->keyword);
        if (limit != nullptr && (w.types & b->types) && !keeps(p, w, b, limit))
            holds = js_obstacle(p, reader,
                                "the reader's %s is %v, but the writer allows %s. Keep the "
                                "limit as it was",
                                JS_KEYWORDS[b->keyword].name, limit, b->side > 0 ? "less" : "more");
    }
    if (factor != nullptr && (w.types & JS_NUMBER) && !keeps_factor(p, w, factor->text))
        holds = js_obstacle(p, factor,
                            "the reader needs multiples of %v, but the writer allows other "
                            "numbers. Keep it as it was",
                            factor);
    if (pattern != nullptr && (w.types & JS_STRING) &&
        !js_shares(p, reader, w, JS_PATTERN, JS_PATTERN))
        holds = js_obstacle(p, pattern,
                            "the writer lacks the reader's pattern %v, and different patterns "
                            "cannot be compared. Keep it as it was, or put both into an anyOf",
                            pattern);
    for (enum js_keyword k = JS_CONST; k <= JS_ENUM; k++)
        if (js_word(reader, k) != nullptr && !js_shares(p, reader, w, k, k))
            holds = js_obstacle(p, reader,
                                "the reader accepts only %v, but the writer allows other values. "
                                "Keep the %s as it was",
                                js_word(reader, k), JS_KEYWORDS[k].name);
    return holds;
}
