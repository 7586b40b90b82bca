/* Finds the target of a $ref among the documents that were given. Nothing is ever fetched. */
#pragma once

#include "proto/base/map.h"
#include "proto/formats/json_schema/value.h"

/* A document, or a part of one that has an $id. */
struct js_scope {
    struct slice uri;
    struct js_value *root, *document;
    int draft; /* 3, 4, 6, 7, 2019 or 2020 */
};

struct js_references {
    struct arena *arena;
    const struct js_scope *first;
    struct map names, uris;
    struct map anchors;       /* by the scope's root and the name */
    struct map dynamic_names; /* of $dynamicAnchor; "" for $recursiveAnchor */
    bool has_rival_anchors;   /* one of those names is used twice */
};

/* Gives each value its scope. The schema's own document comes first. Returns NULL, or the value
 * whose id or name is too long or exceeds the arena. */
const struct js_value *js_references_add(struct js_references *r, struct js_value *document);
/* `ref` is the string in its document. */
struct js_value *js_references_find(const struct js_references *r, const struct js_value *ref);
void js_references_deinit(struct js_references *r);
