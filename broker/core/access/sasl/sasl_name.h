/* Names in SASL messages (RFC 5801). */
#pragma once

#include "proto/base/buffer.h"

/* Reads a name in which "=2C" is a comma and "=3D" an equals sign. Returns false if it is not valid
 * or empty. */
[[nodiscard]] bool sasl_name_read(struct slice text, struct buffer *out);
