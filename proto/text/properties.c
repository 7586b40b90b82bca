/* Cuts a properties file into settings, by the rules of java.util.Properties. */
#include "proto/text/properties.h"

#include <errno.h>
#include <stdlib.h>

#include "proto/base/utf8.h"
#include "proto/text/text_file.h"

static const char ESCAPES[] = "tnrf\\", ESCAPED[] = "\t\n\r\f\\";

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\f';
}

/* An odd number of backslashes: the last one is not escaped itself. */
static bool goes_on(struct slice line)
{
    size_t count = 0;
    while (count < line.size && line.data[line.size - 1 - count] == '\\')
        count++;
    return count % 2 == 1;
}

static int hexadecimal(struct slice s, size_t at, uint32_t *value)
{
    *value = 0;
    for (size_t i = at; i < at + 4; i++) {
        static const char DIGITS[] = "0123456789abcdef";
        uint8_t c = i < s.size ? s.data[i] : 0;
        const char *digit = c != 0 ? strchr(DIGITS, c >= 'A' && c <= 'F' ? c + 32 : c) : nullptr;
        if (digit == nullptr)
            return -EINVAL;
        *value = *value * 16 + (uint32_t)(digit - DIGITS);
    }
    return 0;
}

/* Reads \uXXXX at `at`, and a second one if the two are one character. Returns the bytes read, or
 * -EINVAL. */
static int unicode(struct slice s, size_t at, struct buffer *out)
{
    uint32_t c, low;
    if (hexadecimal(s, at + 2, &c) < 0 || c == 0)
        return -EINVAL;
    bool pair = c >= 0xd800 && c < 0xdc00 && at + 7 < s.size && s.data[at + 6] == '\\' &&
                s.data[at + 7] == 'u' && hexadecimal(s, at + 8, &low) == 0 && low >= 0xdc00 &&
                low < 0xe000;
    utf8_add(out, pair ? 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00) : c);
    return pair ? 12 : 6;
}

/* Returns the text without escapes, or NULL. The caller frees it. */
static char *unescape(struct slice s)
{
    struct buffer out = {0};
    for (size_t i = 0; i < s.size; i++) {
        uint8_t c = s.data[i], next = c == '\\' && i + 1 < s.size ? s.data[i + 1] : 0;
        if (next == 'u') {
            int used = unicode(s, i, &out);
            if (used < 0) {
                buffer_deinit(&out);
                return nullptr;
            }
            i += (size_t)used - 1;
            continue;
        }
        if (next != 0) {
            const char *name = strchr(ESCAPES, next);
            c = name != nullptr ? (uint8_t)ESCAPED[name - ESCAPES] : next;
            i++;
        }
        buffer_append(&out, &c, 1);
    }
    char *text = slice_to_text(buffer_slice(&out));
    buffer_deinit(&out);
    return text;
}

static size_t blanks(struct slice s, size_t at)
{
    while (at < s.size && is_blank(s.data[at]))
        at++;
    return at;
}

/* Whether a backslash stands where nobody would write an escape. */
static bool has_lone_backslash(struct slice s)
{
    uint32_t code;
    for (size_t i = 0; i + 1 < s.size; i++) {
        if (s.data[i] != '\\')
            continue;
        i++;
        if (s.data[i] == 'u' ? hexadecimal(s, i + 1, &code) < 0
                             : strchr("tnrf\\ =:#!", s.data[i]) == nullptr)
            return true;
    }
    return false;
}

static int split(const struct properties *p, struct slice line, struct property *out)
{
    size_t end = 0;
    while (end < line.size && !is_blank(line.data[end]) && line.data[end] != '=' &&
           line.data[end] != ':')
        end += line.data[end] == '\\' ? 2 : 1;
    end = MIN(end, line.size);
    size_t value = blanks(line, end);
    if (value < line.size && (line.data[value] == '=' || line.data[value] == ':'))
        value = blanks(line, value + 1);
    out->key = unescape(slice_of(line.data, end));
    struct slice written = slice_of(line.data + value, line.size - value);
    bool literal = out->key != nullptr && p->may_be_literal != nullptr &&
                   p->may_be_literal(out->key) && has_lone_backslash(written);
    out->value = literal ? slice_to_text(written) : unescape(written);
    if (out->key != nullptr && out->value != nullptr)
        return 0;
    free(out->key);
    free(out->value);
    return -EINVAL;
}

char *properties_variable(const char *written)
{
    struct buffer whole = {0};
    for (const char *at = written; *at != '\0';) {
        size_t line_end = *at != '\\'                      ? 0
                          : at[1] == '\n'                  ? 2
                          : at[1] == '\r' && at[2] == '\n' ? 3
                                                           : 0;
        size_t size = *at == '\\' && at[1] != '\0' ? 2 : 1;
        if (line_end == 0)
            buffer_append(&whole, at, size);
        at += line_end == 0 ? size : blanks(slice_from_text(at), line_end);
    }
    struct slice s = whole.size > 0 ? buffer_slice(&whole) : SLICE("");
    char *value = has_lone_backslash(s) || goes_on(s) ? nullptr : unescape(s);
    value = value != nullptr ? value : slice_to_text(s);
    text_wipe(&whole);
    return value;
}

void properties_escape(struct buffer *out, const char *value)
{
    for (const char *at = value; *at != '\0'; at++) {
        const char *name = strchr(ESCAPED, *at);
        if (name != nullptr)
            buffer_printf(out, "\\%c", ESCAPES[name - ESCAPED]);
        else
            buffer_append(out, at, 1);
    }
}

/* Takes a line without the blanks in front, and counts it. At the end, it is empty. */
static struct slice line_next(struct slice *rest, int *number)
{
    struct slice line = SLICE("");
    *number += text_next_line(rest, &line);
    size_t start = blanks(line, 0);
    return slice_of(line.data + start, line.size - start);
}

const char *properties_parse(struct properties *p, struct slice text)
{
    for (int number = 0; text.size > 0;) {
        struct buffer whole = {0};
        struct slice line = line_next(&text, &number);
        struct property next = {.line = number};
        if (line.size == 0 || line.data[0] == '#' || line.data[0] == '!')
            continue;
        for (; goes_on(line); line = line_next(&text, &number))
            buffer_append(&whole, line.data, line.size - 1);
        buffer_append_slice(&whole, line);
        p->wrong_line = split(p, buffer_slice(&whole), &next) < 0 ? next.line : 0;
        text_wipe(&whole);
        if (p->wrong_line > 0)
            return text_problem_at(next.line, "\\u needs four hexadecimal digits");
        vec_push(&p->list, next);
    }
    return nullptr;
}

const char *properties_read(struct properties *p, const char *path)
{
    struct buffer text;
    const char *error = text_file_read(path, &text);
    if (error == nullptr)
        error = properties_parse(p, buffer_slice(&text));
    text_wipe(&text);
    return error;
}

void properties_deinit(struct properties *p)
{
    FOR_EACH (it, p->list.items, p->list.count) {
        free(it->key);
        free(it->value);
    }
    vec_deinit(&p->list);
}
