/* Rules for the names of topics. */
#pragma once

#include "coord/image/image.h"
#include "proto/base/check.h"

#define TOPIC_NAME_SIZE_MAX 249

/* Returns true if the name has the form that topic_name_check() asks for. */
bool topic_name_valid(struct slice name);
/* A name has 1 to 249 letters, digits, '.', '_' and '-', and is neither "." nor "..".
 * ERR_INVALID_TOPIC_EXCEPTION with a sentence in reason; ERR_INVALID_REQUEST for
 * __cluster_metadata. */
enum error_code topic_name_check(struct slice name, char reason[200]) MUST_CHECK;

/* Returns an existing topic whose name differs only in '.' instead of '_', or NULL. Two such topics
 * would have the same metric names. */
const struct image_topic *topic_name_find_colliding(const struct image *img, struct slice name);
