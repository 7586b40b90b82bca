/*
 * A condition on a JSON value. Pure.
 *
 *   .order.id == 42 and not (.state == "paid" or .items[].name contains tea)
 *
 * A path has .name, ."any name", [2], and [] for any element. Alone it asks whether it is there.
 * Comparisons are == != < <= > >= and contains. With a path that is not there they are false.
 */
#pragma once

#include "proto/base/json.h"

struct json_filter;

/* The filter is in the arena, and points into `text`. Returns NULL with a sentence in *why. */
const struct json_filter *json_filter_read(struct arena *arena, struct slice text,
                                           struct slice *why);
bool json_filter_matches(const struct json_filter *f, const struct json *value);
