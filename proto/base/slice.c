/* Comparing and copying bytes, and the text form of ids. */
#include "proto/base/slice.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/check.h"

static const char BASE64_URL[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

bool slice_is_blank(struct slice s)
{
    return !slice_is_null(s) && slice_trim(s).size == 0;
}

struct slice slice_trim(struct slice text)
{
    while (text.size > 0 && isspace(text.data[0]))
        text = slice_of(text.data + 1, text.size - 1);
    while (text.size > 0 && isspace(text.data[text.size - 1]))
        text.size--;
    return text;
}

bool slice_equal_any_case(struct slice a, struct slice b)
{
    return a.size == b.size &&
           (a.size == 0 || strncasecmp((const char *)a.data, (const char *)b.data, a.size) == 0);
}

bool slice_to_number(struct slice text, int64_t min, int64_t max, int64_t *out)
{
    char digits[24], *end;
    snprintf(digits, sizeof(digits), SLICE_FMT, SLICE_ARG(text));
    errno = 0;
    *out = strtoll(digits, &end, 10);
    return text.size > 0 && (size_t)(end - digits) == text.size && errno == 0 && *out >= min &&
           *out <= max;
}

int slice_compare(struct slice a, struct slice b)
{
    size_t shared = MIN(a.size, b.size);
    int order = shared ? memcmp(a.data, b.data, shared) : 0;
    if (order != 0)
        return order;
    return (a.size > b.size) - (a.size < b.size);
}

char *slice_to_text(struct slice s)
{
    if (slice_is_null(s))
        return nullptr;
    char *text = mem_alloc(s.size + 1);
    memcpy(text, s.data, s.size);
    text[s.size] = '\0';
    return text;
}

bool slice_next(struct slice *rest, char separator, struct slice *entry)
{
    if (slice_is_null(*rest))
        return false;
    const uint8_t *end = rest->size > 0 ? memchr(rest->data, separator, rest->size) : nullptr;
    size_t size = end != nullptr ? (size_t)(end - rest->data) : rest->size;
    *entry = slice_of(rest->data, size);
    *rest = end != nullptr ? slice_of(end + 1, rest->size - size - 1) : SLICE_NULL;
    while (entry->size > 0 && entry->data[0] == ' ')
        *entry = slice_of(entry->data + 1, entry->size - 1);
    while (entry->size > 0 && entry->data[entry->size - 1] == ' ')
        entry->size--;
    return true;
}

void uuid_to_text(struct uuid id, char text[UUID_TEXT_SIZE])
{
    size_t out = 0;
    uint32_t bits = 0;
    int held = 0;
    for (size_t i = 0; i < sizeof(id.bytes); i++) {
        bits = (bits << 8) | id.bytes[i];
        held += 8;
        while (held >= 6) {
            held -= 6;
            text[out++] = BASE64_URL[(bits >> held) & 63];
        }
    }
    text[out++] = BASE64_URL[(bits << (6 - held)) & 63];
    text[out] = '\0';
}

int uuid_from_text(struct slice text, struct uuid *id)
{
    *id = UUID_ZERO;
    if (text.size != UUID_TEXT_SIZE - 1)
        return -EINVAL;
    size_t out = 0;
    uint32_t bits = 0;
    int held = 0;
    for (size_t i = 0; i < text.size; i++) {
        const char *at = text.data[i] ? strchr(BASE64_URL, text.data[i]) : nullptr;
        if (at == nullptr)
            return -EINVAL;
        bits = (bits << 6) | (uint32_t)(at - BASE64_URL);
        held += 6;
        if (held >= 8) {
            held -= 8;
            id->bytes[out++] = (uint8_t)(bits >> held);
        }
    }
    return 0;
}
