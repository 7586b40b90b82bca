/* A JSON document in which keys are found quickly, and each value knows its place. */
#pragma once

#include "proto/base/json.h"
#include "proto/base/vec.h"
#include "proto/formats/json_schema/number.h"

struct js_value {
    enum json_kind kind;
    uint32_t count;
    size_t size_bytes; /* about as much as it prints; the cost of comparing it */
    struct slice text, key;
    struct js_value *items;   /* in the order of the text */
    struct js_value **sorted; /* of a map by key, of a list by value */
    const struct js_value *parent;
    const struct js_scope *scope;
    struct js_rules *rules; /* if it is used as a schema */
};

/* Copies `from`, which has no key twice. The caller has set `key` and `parent`. */
bool js_value_init(struct js_value *v, struct arena *arena, const struct json *from,
                   struct buffer *why);
/* An order in which 1 equals 1.0, and the order of keys does not count. */
int js_value_compare(const struct js_value *a, const struct js_value *b);
/* Both take NULL, and values of another kind. */
struct js_value *js_member(const struct js_value *map, struct slice key);
bool js_list_has(const struct js_value *list, const struct js_value *item);

void js_value_print(const struct js_value *v, bool sort_keys, struct buffer *out);
/* For messages: one line of a limited length. */
void js_value_show(const struct js_value *v, struct buffer *out);
void js_text_show(struct slice text, struct buffer *out);
/* Appends a place such as #/properties/name. */
void js_place_show(const struct js_value *v, struct buffer *out);

static inline uint32_t js_count(const struct js_value *v)
{
    return v != nullptr ? v->count : 0;
}

static inline struct js_value *js_items(const struct js_value *v)
{
    return v != nullptr ? v->items : nullptr;
}

static inline struct js_value js_string(struct slice text)
{
    return (struct js_value){.kind = JSON_STRING, .text = text, .size_bytes = text.size + 1};
}
