/*
 * The proof that a reader's schema accepts all that a writer's does. Every `true` is proven, and
 * `false` means "not proven". So a rule of the writer may be overlooked, but none of the reader.
 */
#pragma once

#include "proto/base/map.h"
#include "proto/formats/json_schema/rules.h"

struct js_link {
    const struct js_value *schema;
    const struct js_link *next;
};

/* What is known about a value of the writer. The lists share their tails. */
struct js_facts {
    unsigned types;               /* 0: there is no such value */
    const struct js_link *parts;  /* it passes all of these; $ref and allOf are followed already */
    const struct js_link *chosen; /* the branch that it takes, for some of their anyOf and oneOf */
};

#define JS_NO_FACTS ((struct js_facts){.types = JS_ANY})

struct js_proof {
    struct arena arena;
    int64_t steps_left; /* below 0: all answers are void */
    int depth;
    bool is_exact;      /* without the allowances of the README */
    bool is_lenient;    /* with the third one */
    struct buffer *why; /* NULL while something is only tried */
    int obstacles_count;
    struct map claims, patterns;
    VEC(struct js_claim *) believed;
};

/* --- proof.c: steps, memory of claims, and messages --- */

void js_proof_init(struct js_proof *p, struct buffer *why);
void js_proof_deinit(struct js_proof *p);
/* Returns false when the steps are used up. */
bool js_spend(struct js_proof *p, size_t steps);
/* Returns NULL if *holds has the answer. Otherwise the caller finds it, and ends the claim. */
struct js_claim *js_claim_begin(struct js_proof *p, struct slice key, bool *holds);
bool js_claim_end(struct js_proof *p, struct js_claim *claim, bool holds);
/* Whether there is a use in looking further, after the results so far. */
bool js_goes_on(const struct js_proof *p, bool holds);
/* Adds a line about this place in the reader, and returns false. In `text`, %v is a js_value, %t
 * is a set of types, and %s a C string. */
bool js_obstacle(struct js_proof *p, const struct js_value *place, const char *text, ...);
/* js_member and js_list_has, with their cost. */
const struct js_value *js_find(struct js_proof *p, const struct js_value *map, struct slice key);
bool js_has(struct js_proof *p, const struct js_value *list, const struct js_value *item);
enum js_answer js_matches(struct js_proof *p, struct slice pattern, struct slice text);

#define JS_FOR_EACH(link, p, first)                                                                \
    for (const struct js_link *link = (first); link != nullptr && js_spend(p, 1); link = link->next)

/* --- compare.c. A schema that is NULL accepts everything. --- */

struct js_facts js_with(struct js_proof *p, struct js_facts w, const struct js_value *schema);
/* An anyOf or oneOf of the writer of which no branch is chosen yet, or NULL. */
const struct js_value *js_open_branches(struct js_proof *p, struct js_facts w);
bool js_covers(struct js_proof *p, const struct js_value *reader, struct js_facts w);
/* The same without messages; the second one also without allowances. */
bool js_covers_quietly(struct js_proof *p, const struct js_value *reader, struct js_facts w);
bool js_covers_exactly(struct js_proof *p, const struct js_value *reader, struct js_facts w);

/* --- same.c --- */

bool js_same(struct js_proof *p, const struct js_value *a, const struct js_value *b);
/* Whether one part of the writer has the keywords from `first` to `last` as the reader has them. */
bool js_shares(struct js_proof *p, const struct js_value *reader, struct js_facts w,
               enum js_keyword first, enum js_keyword last);

/* --- scalars.c --- */

/* It does not look into objects and arrays. */
enum js_answer js_accepts(struct js_proof *p, const struct js_value *schema,
                          const struct js_value *v);
bool js_may_be(struct js_proof *p, struct js_facts w, const struct js_value *v);
/* Returns false unless the writer lists its values. js_may_be() tells which of them remain. */
bool js_values_of(struct js_proof *p, struct js_facts w, const struct js_value **values,
                  uint32_t *count);
bool js_covers_limits(struct js_proof *p, const struct js_value *reader, struct js_facts w);
/* The types of which no value is within the bounds of both. */
unsigned js_types_apart(struct js_proof *p, const struct js_value *schema, struct js_facts w);

/* --- containers.c --- */

bool js_covers_object(struct js_proof *p, const struct js_value *reader, struct js_facts w);
bool js_covers_array(struct js_proof *p, const struct js_value *reader, struct js_facts w);
struct js_facts js_property_of(struct js_proof *p, struct js_facts w, struct slice name);
bool js_requires(struct js_proof *p, struct js_facts w, const struct js_value *name);
