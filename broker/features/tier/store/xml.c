/* As much of XML as the answers of S3 need. */
#include "broker/features/tier/store/xml.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/vec.h"

struct slice xml_next(struct slice *rest, const char *name)
{
    char close[64];
    size_t size = strlen(name);
    snprintf(close, sizeof(close), "</%s>", name);
    if (rest->size == 0)
        return SLICE_NULL;
    const uint8_t *at = rest->data, *end = at + rest->size;
    while ((at = memchr(at, '<', (size_t)(end - at))) != nullptr && (size_t)(end - ++at) > size) {
        if (memcmp(at, name, size) != 0 || memchr("> /\t\r\n", at[size], 6) == nullptr)
            continue;
        const uint8_t *open = memchr(at, '>', (size_t)(end - at));
        bool empty = open != nullptr && open[-1] == '/';
        const uint8_t *last =
            open == nullptr || empty ? open : memmem(open, (size_t)(end - open), close, size + 3);
        if (last == nullptr)
            break;
        const uint8_t *after = empty ? open + 1 : last + size + 3;
        *rest = slice_of(after, (size_t)(end - after));
        return slice_of(open + 1, empty ? 0 : (size_t)(last - open - 1));
    }
    return SLICE_NULL;
}

struct slice xml_find(struct slice xml, const char *name)
{
    return xml_next(&xml, name);
}

/* `text` is what follows the '&'. Returns the character, or 0. */
static long entity_of(struct slice text, size_t *size)
{
    static const char *const NAMES[] = {"&amp", "<lt", ">gt", "\"quot", "'apos"};
    char name[12];
    snprintf(name, sizeof(name), SLICE_FMT, SLICE_ARG(text));
    *size = strcspn(name, ";");
    if (name[*size] != ';')
        return 0;
    name[(*size)++] = '\0';
    FOR_EACH (known, NAMES, ARRAY_COUNT(NAMES))
        if (strcmp(*known + 1, name) == 0)
            return **known;
    if (name[0] != '#')
        return 0;
    return name[1] == 'x' ? strtol(name + 2, nullptr, 16) : strtol(name + 1, nullptr, 10);
}

bool xml_text(struct slice xml, const char *name, char *out, size_t size)
{
    struct slice text = xml_find(xml, name);
    bool good = !slice_is_null(text);
    size_t count = 0;
    for (size_t at = 0, more = 0; good && at < text.size; at += more, more = 0) {
        long c = text.data[at++];
        if (c == '&')
            c = entity_of(slice_of(text.data + at, text.size - at), &more);
        good = c >= ' ' && c <= '~' && count + 1 < size;
        out[count++] = (char)c;
    }
    out[good ? count : 0] = '\0';
    return good;
}
