/* The forms that an identity provider takes, and its answers in JSON. */
#pragma once

#include "proto/base/json.h"

void form_escape(struct buffer *out, struct slice text);
/* Appends &name=value. */
void form_add(struct buffer *out, const char *name, struct slice value);
/* Empty if `map` is NULL, or has no such text. */
struct slice form_answer_text(const struct json *map, const char *name);
