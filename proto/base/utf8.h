/* UTF-8, which Kafka's strings have to be. */
#pragma once

#include "proto/base/buffer.h"

/* Returns the number of bytes of the character at `p`; 0 if there is no valid one. */
size_t utf8_size(const uint8_t *p, size_t left);
bool utf8_is_valid(struct slice s);
void utf8_add(struct buffer *out, uint32_t character);
