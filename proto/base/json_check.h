/* Checks JSON without building its values. */
#pragma once

#include "proto/base/slice.h"

/* Whether json_read_strict() would take the text. Only a string with escapes needs memory. */
bool json_is_valid(struct slice text, int depth_max, size_t *stop);
