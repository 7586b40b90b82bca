/*
 * Walks over the topics that differ between two images, in the order of their names. Images share
 * unchanged topics, so such a topic costs only the comparison of two pointers.
 *
 * A topic that was deleted and created again comes twice: first as deleted, then as new.
 */
#pragma once

#include "coord/image/image.h"

struct image_diff {
    const struct image_topic *before; /* NULL: the topic is new */
    const struct image_topic *after;  /* NULL: it was deleted */

    /* private */
    const struct image *from, *to;
    int32_t from_at, to_at;
    bool all;
};

/* `from` may be NULL: all topics are new. With `all`, the unchanged topics come as well. */
struct image_diff image_diff_begin(const struct image *from, const struct image *to, bool all);
/* Sets `before` and `after` to the next topic. Returns false at the end. */
bool image_diff_next(struct image_diff *d);
