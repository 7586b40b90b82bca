/*
 * Feature levels (KIP-584): what this software supports, and what the cluster is set to use.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/check.h"

struct feature {
    const char *name;
    int16_t min;
    int16_t max;
    int16_t initial; /* the level of a new cluster */
};

extern const struct feature features[];
extern const int features_count;

/* Returns NULL if this software does not have the feature. */
const struct feature *feature_find(struct slice name);
/* Returns the current level, 0: disabled. `img` may be NULL. */
int16_t feature_level(const struct image *img, const struct feature *f);
