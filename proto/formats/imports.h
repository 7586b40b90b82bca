/* Collects the references of a schema, while the caller walks through them in a registry. */
#pragma once

#include "proto/base/map.h"
#include "proto/base/vec.h"
#include "proto/formats/schema.h"

/* Set the type, and zero the rest. Push each reference to `list`, behind those that it needs. */
struct imports {
    enum schema_type type;
    VEC(struct schema_import) list;
    size_t wanted_count;
    struct map names;
    struct arena arena;
};

/* Whether the reference is to be loaded. The first one of a name counts, as in Confluent's
 * serializers. In Protobuf a newer version of its subject replaces it, since it may have more
 * types. The subject must stay valid. */
bool imports_want(struct imports *all, struct slice name, struct slice subject, int32_t version);
/* Returns NULL if the text is refused. */
struct schema *imports_parse(struct imports *all, struct slice text, bool is_stored,
                             struct buffer *why);
void imports_deinit(struct imports *all);
