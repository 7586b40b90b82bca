/* A parsed JSON Schema. The keywords of all drafts are stored as draft 2020-12 has them. */
#pragma once

#include "proto/formats/json_schema/value.h"
#include "proto/formats/schema.h"

enum js_keyword {
#define KEYWORD(id, name, shape, draft) JS_##id,
#include "proto/formats/json_schema/keywords.def"
#undef KEYWORD
    JS_KEYWORDS_COUNT
};

enum js_shape {
    SHAPE_REFERENCE, /* the rules have its target */
    SHAPE_SCHEMA,
    SHAPE_SCHEMA_LIST,
    SHAPE_SCHEMA_MAP,
    SHAPE_DEPENDENTS, /* a list of names in it becomes a schema that requires them */
    SHAPE_VALUES,
    SHAPE_NAMES,
    SHAPE_ANYTHING,
    SHAPE_NUMBER,
    SHAPE_FACTOR,
    SHAPE_COUNT,
    SHAPE_TEXT,
    SHAPE_FLAG,
};

extern const struct js_keyword_info {
    const char *name;
    enum js_shape shape;
    int first_draft;
} JS_KEYWORDS[JS_KEYWORDS_COUNT];

enum {
    JS_NULL = 1,
    JS_BOOLEAN = 2,
    JS_INTEGER = 4,
    JS_FRACTION = 8,
    JS_STRING = 16,
    JS_ARRAY = 32,
    JS_OBJECT = 64,
    JS_NUMBER = JS_INTEGER | JS_FRACTION,
    JS_ANY = 127,
};

struct js_rules {
    unsigned types; /* 0: the schema `false` */
    int height;     /* of the schemas for the same value; -1 while that is measured */
    const struct js_value *words[JS_KEYWORDS_COUNT];
};

struct js_schema {
    struct js_value *documents; /* its own text, then those of the references, with a key */
    size_t documents_count;
    struct slice flaw; /* why it cannot be compared, or null */
};

const struct js_schema *js_parse(struct arena *arena, const struct schema_source *source,
                                 struct buffer *why);
bool js_reads(const struct js_schema *reader, const struct js_schema *writer, bool is_lenient,
              size_t *steps, struct buffer *why);

unsigned js_type_of(const struct js_value *v);
void js_types_show(unsigned types, struct buffer *out);

static inline const struct js_value *js_word(const struct js_value *schema, enum js_keyword k)
{
    return schema->rules->words[k];
}

/* The schemas of a keyword as an array, whether it has none, one or many. */
static inline const struct js_value *js_schemas(const struct js_value *schema, enum js_keyword k)
{
    const struct js_value *word = js_word(schema, k);
    return JS_KEYWORDS[k].shape <= SHAPE_SCHEMA ? word : js_items(word);
}

static inline uint32_t js_schemas_count(const struct js_value *schema, enum js_keyword k)
{
    const struct js_value *word = js_word(schema, k);
    return JS_KEYWORDS[k].shape <= SHAPE_SCHEMA ? word != nullptr : js_count(word);
}
