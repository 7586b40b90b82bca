/* Exact numbers. The bytes of a decimal are the number times 10^scale, in two's complement, with
 * the highest byte first. */
#pragma once

#include "proto/base/buffer.h"

/* Writes a JSON number. If there are too many bytes, it writes nothing and returns false. */
bool decimal_write(struct buffer *json, struct slice bytes, int scale);
/* Appends at least `size_min` bytes. False if the number would have to be rounded, or has more than
 * `precision` digits. That is at most DECIMAL_DIGITS_MAX. */
bool decimal_read(struct slice text, int precision, int scale, size_t size_min, struct buffer *out);
/* A whole number of up to 20 digits, also written as 1.0 or 1e3. */
bool decimal_read_whole(struct slice text, __int128 *out);
