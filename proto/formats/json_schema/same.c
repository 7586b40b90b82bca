/* Whether two schemas have the same rules, also behind their references. What has not changed needs
 * no proof, however hard its keywords are. */
#include "proto/formats/json_schema/proof.h"

static bool same_item(struct js_proof *p, enum js_shape shape, const struct js_value *a,
                      const struct js_value *b, uint32_t i)
{
    const struct js_value *x = a->sorted[i], *y = b->sorted[i];
    if (shape == SHAPE_SCHEMA_LIST)
        return js_same(p, &a->items[i], &b->items[i]);
    if (shape >= SHAPE_VALUES)
        return js_spend(p, x->size_bytes + y->size_bytes) && js_value_compare(x, y) == 0;
    return js_spend(p, x->key.size / 16) && slice_equal(x->key, y->key) && js_same(p, x, y);
}

static bool same_word(struct js_proof *p, enum js_shape shape, const struct js_value *a,
                      const struct js_value *b)
{
    if (a == nullptr || b == nullptr)
        return a == b;
    if (shape <= SHAPE_SCHEMA)
        return js_same(p, a, b);
    if (shape >= SHAPE_ANYTHING)
        return js_spend(p, a->size_bytes + b->size_bytes) && js_value_compare(a, b) == 0;
    bool same = a->count == b->count;
    for (uint32_t i = 0; same && i < a->count; i++)
        same = same_item(p, shape, a, b, i);
    return same;
}

static bool same_words(struct js_proof *p, const struct js_value *a, const struct js_value *b,
                       enum js_keyword first, enum js_keyword last)
{
    for (enum js_keyword k = first; k <= last; k++)
        if (!same_word(p, JS_KEYWORDS[k].shape, js_word(a, k), js_word(b, k)))
            return false;
    return true;
}

bool js_same(struct js_proof *p, const struct js_value *a, const struct js_value *b)
{
    bool same = js_spend(p, 4) && a->rules->types == b->rules->types, is_leaf = true;
    for (enum js_keyword k = 0; same && k < JS_KEYWORDS_COUNT; k++) {
        same = (js_word(a, k) == nullptr) == (js_word(b, k) == nullptr);
        is_leaf = is_leaf && (js_word(a, k) == nullptr || JS_KEYWORDS[k].shape > SHAPE_VALUES);
    }
    if (!same || is_leaf)
        return same && same_words(p, a, b, 0, JS_KEYWORDS_COUNT - 1);
    const struct js_value *key[] = {nullptr, a, b}; /* the other claims begin with a schema */
    struct js_claim *claim = js_claim_begin(p, MAP_KEY(key), &same);
    return claim ? js_claim_end(p, claim, same_words(p, a, b, 0, JS_KEYWORDS_COUNT - 1)) : same;
}

bool js_shares(struct js_proof *p, const struct js_value *reader, struct js_facts w,
               enum js_keyword first, enum js_keyword last)
{
    JS_FOR_EACH (part, p, w.parts)
        if (same_words(p, reader, part->schema, first, last))
            return true;
    return false;
}
