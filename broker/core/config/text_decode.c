/* Makes text UTF-8 that editors and shells have saved in other encodings. */
#include "broker/core/config/properties.h"
#include "proto/base/utf8.h"

static void from_utf16(struct slice s, bool little, struct buffer *out)
{
    uint32_t high = 0;
    for (size_t i = 0; i + 1 < s.size; i += 2) {
        uint32_t unit =
            (uint32_t)(little ? s.data[i] | s.data[i + 1] << 8 : s.data[i] << 8 | s.data[i + 1]);
        if (unit >= 0xd800 && unit < 0xdc00) {
            high = unit;
            continue;
        }
        if (high != 0 && unit >= 0xdc00 && unit < 0xe000)
            unit = 0x10000 + ((high - 0xd800) << 10) + (unit - 0xdc00);
        utf8_add(out, unit);
        high = 0;
    }
}

static bool begins(struct slice s, const char *mark, size_t size)
{
    return s.size >= size && memcmp(s.data, mark, size) == 0;
}

const char *text_decode(struct slice bytes, struct buffer *out)
{
    *out = (struct buffer){0};
    if (begins(bytes, "\xff\xfe\0\0", 4) || begins(bytes, "\0\0\xfe\xff", 4))
        return "it is UTF-32; save it as UTF-8";
    bool marked = begins(bytes, "\xff\xfe", 2) || begins(bytes, "\xfe\xff", 2);
    size_t skipped = marked ? 2 : begins(bytes, "\xef\xbb\xbf", 3) ? 3 : 0;
    struct slice text = slice_of(bytes.data + skipped, bytes.size - skipped);
    /* In UTF-16 each second byte of a line such as "node.id=1" is zero. */
    bool little = marked ? bytes.data[0] == 0xff : text.size > 1 && text.data[1] == 0;
    bool big = marked ? !little : text.size > 1 && text.data[0] == 0;
    if (little || big) {
        from_utf16(text, little, out);
    } else if (utf8_is_valid(text)) {
        buffer_append_slice(out, text);
    } else {
        for (size_t i = 0; i < text.size; i++)
            utf8_add(out, text.data[i]);
    }
    if (out->size == 0 || memchr(out->data, '\0', out->size) == NULL)
        return NULL;
    buffer_deinit(out);
    return "it is not a text file";
}
