/* Reads names. */
#include "broker/core/access/sasl/sasl_name.h"

bool sasl_name_read(struct slice text, struct buffer *out)
{
    buffer_clear(out);
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];
        if (c == '=') {
            struct slice code = slice_of(text.data + i, text.size - i >= 3 ? 3 : 0);
            c = slice_equal(code, SLICE("=2C")) ? ',' : slice_equal(code, SLICE("=3D")) ? '=' : 0;
            i += 2;
        }
        if (c == 0)
            return false;
        buffer_append(out, &c, 1);
    }
    return out->size > 0;
}
