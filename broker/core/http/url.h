/*
 * Reads the arguments in a path and in a query. Pure. They become strings of a JSON map, so that
 * routes read them like the fields of a body. They may have any bytes, also a zero.
 */
#pragma once

#include "proto/base/json.h"

/* Returns NULL unless the path fits a pattern such as "topics/{topic}". */
struct json *url_match(struct arena *arena, const char *pattern, struct slice path);
/* `query` may be null. */
struct json *url_query(struct arena *arena, struct slice query);
