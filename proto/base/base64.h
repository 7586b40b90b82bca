/* Base64, as SASL messages and web tokens have it. */
#pragma once

#include "proto/base/buffer.h"

void base64_append(struct buffer *out, struct slice bytes);
/* Decodes both alphabets, the usual one and the one for URLs. Padding may be left out, as tokens
 * do. Returns false if the text is not valid. */
[[nodiscard]] bool base64_decode(struct slice text, struct buffer *out);
