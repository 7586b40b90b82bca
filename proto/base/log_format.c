/* Takes the facts of a log line apart, and writes them as text, logfmt or JSON. */
#include "proto/base/log_format.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/utf8.h"

constexpr int TEXT_MAX = 2048; /* of the facts, before they get escapes */
constexpr int CHARACTER_ROOM = 6;

struct line {
    enum log_format format;
    char *out;
    size_t used, size;
    bool full;
};

static void put(struct line *l, const char *text, size_t size)
{
    l->full = l->full || l->used + size > l->size;
    if (l->full)
        return;
    memcpy(l->out + l->used, text, size);
    l->used += size;
}

static void put_text(struct line *l, const char *text)
{
    put(l, text, strlen(text));
}

/* For a character of up to three bytes. */
static unsigned character_at(const char *text, size_t bytes)
{
    unsigned character = (unsigned char)text[0] & (bytes == 1 ? 0x7fu : 0xffu >> (bytes + 1));
    for (size_t i = 1; i < bytes; i++)
        character = character << 6 | ((unsigned char)text[i] & 0x3fu);
    return character & 0xffff;
}

static void put_quoted(struct line *l, const char *text, size_t size)
{
    char escape[8];
    put_text(l, "\"");
    for (size_t i = 0; i < size;) {
        size_t bytes = utf8_size((const uint8_t *)text + i, size - i);
        if (bytes == 0) {
            put_text(l, "\\ufffd");
        } else if (text[i] == '"' || text[i] == '\\') {
            put_text(l, "\\");
            put(l, text + i, 1);
        } else if (!utf8_is_plain((const uint8_t *)text + i, bytes)) {
            snprintf(escape, sizeof(escape), "\\u%04x", character_at(text + i, bytes));
            put_text(l, escape);
        } else {
            put(l, text + i, bytes);
        }
        i += bytes > 0 ? bytes : 1;
    }
    put_text(l, "\"");
}

/* logfmt needs quotes only around some values. */
static bool is_plain(const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (text[i] <= ' ' || text[i] > '~' || strchr("\"=\\", text[i]) != nullptr)
            return false;
    return size > 0;
}

/* Adds a field, or nothing if there is no room for all of it. */
static void field(struct line *l, const char *key, size_t key_size, const char *value, size_t size,
                  bool number)
{
    size_t before = l->used;
    bool json = l->format == LOG_FORMAT_JSON;
    if (l->full)
        return;
    if (l->used > 1)
        put_text(l, json ? "," : " ");
    if (json)
        put_quoted(l, key, key_size);
    else
        put(l, key, key_size);
    put_text(l, json ? ":" : "=");
    if (number || (!json && is_plain(value, size)))
        put(l, value, size);
    else
        put_quoted(l, value, size);
    if (l->full)
        l->used = before;
}

/* --- Text, for people. It has quotes where the format has them, or where a value needs them.
 * --- */

/* A backslash needs an escape only where it could take a quote's meaning away. */
static bool needs_escape(const char *text, size_t size)
{
    size_t i = 0;
    while (i < size && text[i] == '\\')
        i++;
    return i == size || text[i] == '"';
}

static bool could_make_field(const char *value, size_t size)
{
    const char *blank = memchr(value, ' ', size);
    return memchr(value, '"', size) != nullptr ||
           (blank != nullptr && memchr(blank, '=', size - (size_t)(blank - value)) != nullptr);
}

static void put_shown(struct line *l, const char *text, size_t size, bool quoted)
{
    put_text(l, quoted ? "\"" : "");
    for (size_t i = 0; i < size && l->used + CHARACTER_ROOM < l->size;) {
        size_t bytes = utf8_size((const uint8_t *)text + i, size - i);
        if (quoted && needs_escape(text + i, size - i))
            put_text(l, "\\");
        if (utf8_is_plain((const uint8_t *)text + i, bytes))
            put(l, text + i, bytes);
        else
            put_text(l, "?");
        i += bytes > 0 ? bytes : 1;
    }
    put_text(l, quoted ? "\"" : "");
}

/* `key_size` includes the "=". It is 0 for a fact that is not a pair. */
static void text_field(struct line *l, const char *key, size_t key_size, const char *value,
                       size_t size, bool quoted)
{
    put_text(l, " ");
    put(l, key, key_size);
    put_shown(l, value, size, quoted || (key_size > 0 && could_make_field(value, size)));
}

/* --- Facts --- */

/* Returns the end of the fact at `fmt`: the next blank outside quotes. */
static size_t fact_size(const char *fmt)
{
    bool quoted = false;
    size_t i = 0;
    for (; fmt[i] != '\0' && (fmt[i] != ' ' || quoted); i++)
        quoted = quoted != (fmt[i] == '"');
    return i;
}

/* Returns the length of the first `size` bytes of the format once they are formatted. The facts are
 * split by these lengths, so a value cannot pose as another fact. */
static size_t length_of(const char *fmt, size_t size, va_list args)
{
    char part[TEXT_MAX];
    va_list copy;
    snprintf(part, sizeof(part), "%.*s", (int)size, fmt);
    va_copy(copy, args);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    int length = vsnprintf(nullptr, 0, part, copy);
#pragma GCC diagnostic pop
    va_end(copy);
    return length > 0 ? (size_t)length : 0;
}

/* `cut`: the end of the fact is missing. */
static void fact(struct line *l, struct slice format, const char *text, size_t size, bool cut)
{
    static const char *const NUMBERS[] = {"%d", "%ld", "%lld", "%u", "%lu", "%zu", "%llu"};
    const char *fmt = (const char *)format.data;
    size_t fmt_size = format.size;
    const char *equals = memchr(fmt, '=', fmt_size);
    size_t key_size = equals != nullptr ? (size_t)(equals - fmt) : 0;
    size_t skipped = equals != nullptr ? key_size + 1 : 0;
    bool number = false;
    for (size_t i = 0; i < sizeof(NUMBERS) / sizeof(*NUMBERS); i++)
        number = number || (fmt_size == skipped + strlen(NUMBERS[i]) &&
                            memcmp(fmt + skipped, NUMBERS[i], fmt_size - skipped) == 0);
    const char *value = text + (skipped < size ? skipped : size);
    size_t value_size = size - (size_t)(value - text);
    size_t quotes = cut ? 1 : 2;
    bool quoted = fmt_size >= skipped + 2 && fmt[skipped] == '"' && value_size >= quotes;
    if (quoted) {
        value++;
        value_size -= quotes;
    }
    if (l->format == LOG_FORMAT_TEXT)
        text_field(l, fmt, skipped, value, value_size, quoted);
    else if (equals != nullptr)
        field(l, fmt, key_size, value, value_size, number);
    else if (value_size > 0)
        field(l, "detail", 6, value, value_size, false);
}

static void head_put(struct line *l, const struct log_head *head)
{
    if (l->format == LOG_FORMAT_TEXT) {
        snprintf(l->out, l->size, "%s %s %.*s: %s", head->time, head->level, head->component_size,
                 head->component, head->event);
        l->used = strlen(l->out);
        return;
    }
    if (l->format == LOG_FORMAT_JSON)
        put_text(l, "{");
    field(l, "ts", 2, head->time, strlen(head->time), false);
    field(l, "level", 5, head->level, strlen(head->level), false);
    field(l, "component", 9, head->component, (size_t)head->component_size, false);
    field(l, "event", 5, head->event, strlen(head->event), false);
}

size_t log_format_line(enum log_format format, const struct log_head *head, char *out, size_t size,
                       const char *fmt, va_list args)
{
    struct line l = {.format = format, .out = out, .size = size - 3}; /* for the end */
    char text[TEXT_MAX];
    va_list copy;
    va_copy(copy, args);
    vsnprintf(text, sizeof(text), fmt, copy);
    va_end(copy);
    size_t whole = strlen(text), begin = 0;
    head_put(&l, head);
    for (size_t at = 0; fmt[at] != '\0' && begin <= whole;) {
        size_t part = fact_size(fmt + at);
        size_t end = length_of(fmt, at + part, args);
        bool cut = end > whole;
        if (cut && format != LOG_FORMAT_TEXT)
            break; /* a program would take a part of the value for all of it */
        fact(&l, slice_of(fmt + at, part), text + begin, (cut ? whole : end) - begin, cut);
        at += part + (fmt[at + part] == ' ');
        begin = end + 1;
    }
    l.size += 3;
    l.full = false;
    if (format == LOG_FORMAT_JSON)
        put_text(&l, "}");
    put_text(&l, "\n");
    return l.used;
}
