/* Reads PLAIN messages. */
#include "broker/core/access/sasl/plain.h"

bool plain_read(struct slice message, struct plain *out)
{
    struct slice parts[3], rest = message;
    for (int i = 0; i < 3; i++) {
        const uint8_t *end = rest.size > 0 ? memchr(rest.data, '\0', rest.size) : nullptr;
        if ((end != nullptr) != (i < 2))
            return false;
        size_t size = end != nullptr ? (size_t)(end - rest.data) : rest.size;
        parts[i] = slice_of(rest.data, size);
        if (end != nullptr)
            rest = slice_of(end + 1, rest.size - size - 1);
    }
    *out = (struct plain){parts[1], parts[2]};
    return out->user.size > 0 && out->password.size > 0 &&
           (parts[0].size == 0 || slice_equal(parts[0], out->user));
}
