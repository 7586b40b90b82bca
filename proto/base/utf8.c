/* Reads and writes UTF-8. */
#include "proto/base/utf8.h"

size_t utf8_size(const uint8_t *p, size_t left)
{
    static const struct {
        uint8_t first, last, second_min, second_max;
        uint8_t size;
    } FORMS[] = {
        {0x00, 0x7f, 0, 0, 1},       {0xc2, 0xdf, 0x80, 0xbf, 2}, {0xe0, 0xe0, 0xa0, 0xbf, 3},
        {0xe1, 0xec, 0x80, 0xbf, 3}, {0xed, 0xed, 0x80, 0x9f, 3}, {0xee, 0xef, 0x80, 0xbf, 3},
        {0xf0, 0xf0, 0x90, 0xbf, 4}, {0xf1, 0xf3, 0x80, 0xbf, 4}, {0xf4, 0xf4, 0x80, 0x8f, 4},
    };
    for (size_t i = 0; i < ARRAY_COUNT(FORMS); i++) {
        size_t size = FORMS[i].size;
        if (p[0] < FORMS[i].first || p[0] > FORMS[i].last)
            continue;
        bool good = left >= size &&
                    (size == 1 || (p[1] >= FORMS[i].second_min && p[1] <= FORMS[i].second_max));
        for (size_t k = 2; good && k < size; k++)
            good = (p[k] & 0xc0) == 0x80;
        return good ? size : 0;
    }
    return 0;
}

bool utf8_is_valid(struct slice s)
{
    size_t size = 1;
    for (size_t i = 0; i < s.size && size > 0; i += size)
        size = utf8_size(s.data + i, s.size - i);
    return size > 0;
}

void utf8_add(struct buffer *out, uint32_t c)
{
    static const uint8_t FIRST[] = {0, 0x00, 0xc0, 0xe0, 0xf0};
    uint8_t bytes[4];
    size_t size = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
    for (size_t i = size; i-- > 1; c >>= 6)
        bytes[i] = (uint8_t)(0x80 | (c & 0x3f));
    bytes[0] = (uint8_t)(FIRST[size] | c);
    buffer_append(out, bytes, size);
}
