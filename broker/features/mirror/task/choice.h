/* Which topics of its source a mirror chooses, and how it knows one again. */
#pragma once

#include "coord/image/image_mirrors.h"
#include "proto/base/vec.h"
#include "proto/text/regex.h"

/* The patterns are those of the mirror's settings; NULL: it has none. */
bool choice_has(const struct image_resource *mirror, const struct regex *topics,
                const struct regex *except, struct slice name);
/* Whether the source's topic of the same name, with this id, is the one that `copy` follows. A copy
 * that began without an id goes by the name, and its leaders compare their last batch. */
bool choice_is_source(const struct image_topic *copy, struct uuid source_id);

struct claim {
    const struct image_resource *mirror;
    struct regex *topics, *except;
};

/* The names that the mirrors of an image would copy. It begins zeroed. */
struct claims {
    bool is_read;
    VEC(struct claim) mirrors;
};
bool claims_have(struct claims *c, const struct image *img, struct slice name);
void claims_deinit(struct claims *c);
