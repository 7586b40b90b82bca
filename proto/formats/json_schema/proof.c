/* The bookkeeping of a comparison. Steps pay for time and for memory. */
#include "proto/formats/json_schema/proof.h"

#include <stdarg.h>

#include "proto/text/regex.h"

constexpr int CLAIM_STEPS = 80;
constexpr int PATTERN_STEPS = 20000; /* its code may take 64 KiB */
constexpr int MATCH_TRIES_MAX = 4096;

/* A claim is believed while it is checked, which ends the recursion of a recursive schema. That is
 * right because the claim comes back only for a part of the value. */
struct js_claim {
    enum { UNKNOWN, BELIEVED, FAILED, REPORTED } state;
    bool is_used;
    size_t position; /* in `believed` */
};

void js_proof_init(struct js_proof *p, struct buffer *why)
{
    *p = (struct js_proof){.steps_left = JSON_SCHEMA_STEPS_MAX, .why = why};
    arena_init(&p->arena, 0);
}

void js_proof_deinit(struct js_proof *p)
{
    MAP_FOR_EACH (entry, &p->patterns)
        regex_free(*(struct regex **)entry->value);
    map_deinit(&p->patterns);
    map_deinit(&p->claims);
    vec_deinit(&p->believed);
    arena_deinit(&p->arena);
}

bool js_spend(struct js_proof *p, size_t steps)
{
    p->steps_left = p->depth > JSON_SCHEMA_DEPTH_MAX ? -1 : MAX(p->steps_left - (int64_t)steps, -1);
    return p->steps_left >= 0;
}

struct js_claim *js_claim_begin(struct js_proof *p, struct slice key, bool *holds)
{
    *holds = false;
    if (!js_spend(p, CLAIM_STEPS + key.size / 2))
        return nullptr;
    struct js_claim *claim = map_find(&p->claims, key);
    if (claim == nullptr)
        map_put(&p->claims, key, claim = arena_need(&p->arena, sizeof(*claim)));
    if (claim->state != UNKNOWN && (claim->state != FAILED || p->why == nullptr)) {
        claim->is_used = true;
        *holds = claim->state == BELIEVED;
        return nullptr;
    }
    *claim = (struct js_claim){.state = BELIEVED, .position = p->believed.count};
    vec_push(&p->believed, claim);
    p->depth++;
    return claim;
}

bool js_claim_end(struct js_proof *p, struct js_claim *claim, bool holds)
{
    p->depth--;
    if (holds)
        return true;
    claim->state = p->why != nullptr ? REPORTED : FAILED;
    while (claim->is_used && p->believed.count > claim->position) {
        struct js_claim *later = p->believed.items[--p->believed.count];
        if (later->state == BELIEVED) /* it may rest on this one */
            later->state = UNKNOWN;
    }
    return false;
}

bool js_goes_on(const struct js_proof *p, bool holds)
{
    return p->steps_left >= 0 &&
           (holds || (p->why != nullptr && p->obstacles_count < SCHEMA_OBSTACLES_MAX));
}

bool js_obstacle(struct js_proof *p, const struct js_value *place, const char *text, ...)
{
    va_list values;
    if (!js_goes_on(p, false))
        return false;
    p->obstacles_count++;
    js_place_show(place, p->why);
    buffer_printf(p->why, ": ");
    va_start(values, text);
    for (const char *at = text; *at != '\0'; at++) {
        if (*at != '%')
            buffer_append(p->why, at, 1);
        else if (*++at == 'v')
            js_value_show(va_arg(values, const struct js_value *), p->why);
        else if (*at == 't')
            js_types_show(va_arg(values, unsigned), p->why);
        else
            buffer_printf(p->why, "%s", va_arg(values, const char *));
    }
    va_end(values);
    buffer_printf(p->why, "\n");
    return false;
}

const struct js_value *js_find(struct js_proof *p, const struct js_value *map, struct slice key)
{
    return map != nullptr && js_spend(p, 4 + key.size / 16) ? js_member(map, key) : nullptr;
}

bool js_has(struct js_proof *p, const struct js_value *list, const struct js_value *item)
{
    return js_count(list) > 0 &&
           js_spend(p, 8 + item->size_bytes + list->size_bytes / list->count) &&
           js_list_has(list, item);
}

enum js_answer js_matches(struct js_proof *p, struct slice pattern, struct slice text)
{
    if (!js_spend(p, 1 + pattern.size))
        return JS_MAYBE;
    struct regex **re = map_find(&p->patterns, pattern);
    if (re == nullptr) {
        map_put(&p->patterns, pattern, re = arena_need(&p->arena, sizeof(*re)));
        if (!js_spend(p, PATTERN_STEPS) || regex_new(REGEX_RULE, pattern, re, nullptr) < 0)
            return JS_MAYBE;
    }
    /* The limit holds for each start in the text, and one try may read all of the text. */
    for (uint32_t tries = 16; *re != nullptr && tries <= MATCH_TRIES_MAX; tries *= 16) {
        if (!js_spend(p, tries / 4 * (text.size + 1) * (text.size / 64 + 1)))
            break;
        int found = regex_search(*re, text, tries);
        if (found >= 0)
            return found ? JS_YES : JS_NO;
    }
    return JS_MAYBE;
}
