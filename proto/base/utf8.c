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

static bool are_ascii(const uint8_t p[8])
{
    uint64_t word;
    memcpy(&word, p, 8);
    return (word & 0x8080808080808080u) == 0;
}

bool utf8_is_valid(struct slice s)
{
    size_t size = 1;
    for (size_t i = 0; i < s.size && size > 0; i += size) {
        /* The last word overlaps the one before it. */
        if (s.size >= 8 && are_ascii(s.data + MIN(i, s.size - 8)))
            size = 8;
        else
            size = s.data[i] < 0x80 ? 1 : utf8_size(s.data + i, s.size - i);
    }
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

/* Whether a character of two or more bytes is invisible and changes what is seen: C1 controls, and
 * the marks of bidirectional text. */
static bool is_trick(const uint8_t *p, size_t size)
{
    if (size == 2)
        return p[0] == 0xc2 && p[1] < 0xa0;
    if (size != 3 || p[0] != 0xe2)
        return false;
    return (p[1] == 0x80 && (p[2] == 0x8e || p[2] == 0x8f || (p[2] >= 0xa8 && p[2] <= 0xae))) ||
           (p[1] == 0x81 && p[2] >= 0xa6 && p[2] <= 0xa9);
}

bool utf8_is_plain(const uint8_t *p, size_t size)
{
    return size == 1 ? *p >= 0x20 && *p != 0x7f : size > 1 && !is_trick(p, size);
}

void text_show(struct buffer *out, struct slice text, bool lines)
{
    for (size_t i = 0; i < text.size;) {
        const uint8_t *p = text.data + i;
        size_t size = utf8_size(p, text.size - i);
        bool plain = utf8_is_plain(p, size) || (lines && (*p == '\n' || *p == '\t'));
        size = MAX(size, 1u);
        if (plain)
            buffer_append(out, p, size);
        for (size_t k = 0; !plain && k < size; k++)
            buffer_printf(out, "\\x%02x", p[k]);
        i += size;
    }
}
