/* Cuts a .proto file into tokens. */
#include <ctype.h>
#include <stdio.h>

#include "proto/base/utf8.h"
#include "proto/formats/protobuf/tokens_internal.h"

static int peek(const struct pb_tokens *t, size_t ahead)
{
    return (size_t)(t->end - t->at) > ahead ? t->at[ahead] : EOF;
}

/* Columns count characters, as editors do. */
static void skip(struct pb_tokens *t, size_t count)
{
    for (; count > 0 && t->at < t->end; count--, t->at++) {
        if (*t->at == '\n')
            t->place_at = (struct pb_place){t->place_at.line + 1, 1};
        else if ((*t->at & 0xc0) != 0x80)
            t->place_at.column++;
    }
}

static void skip_blanks_and_comments(struct pb_tokens *t)
{
    for (;;) {
        while (isspace(peek(t, 0)))
            skip(t, 1);
        bool is_hash = peek(t, 0) == '#'; /* as in the value of an option */
        if (!is_hash && (peek(t, 0) != '/' || (peek(t, 1) != '/' && peek(t, 1) != '*')))
            return;
        struct slice closing = is_hash || peek(t, 1) == '/' ? SLICE("\n") : SLICE("*/");
        struct pb_place start = t->place_at;
        skip(t, is_hash ? 1 : 2);
        while (t->at < t->end &&
               !(*t->at == closing.data[0] && (closing.size == 1 || peek(t, 1) == '/')))
            skip(t, 1);
        if (t->at == t->end && closing.size == 2)
            pb_fail(t->b, start, "this comment is not closed");
        skip(t, closing.size);
    }
}

static void skip_number(struct pb_tokens *t)
{
    while (isalnum(peek(t, 0)) || peek(t, 0) == '.') {
        bool has_sign = tolower(peek(t, 0)) == 'e' && (peek(t, 1) == '-' || peek(t, 1) == '+');
        skip(t, has_sign ? 2 : 1);
    }
}

static void skip_string(struct pb_tokens *t)
{
    int quote = peek(t, 0);
    skip(t, 1);
    while (t->at < t->end && *t->at != quote && *t->at != '\n')
        skip(t, *t->at == '\\' ? 2 : 1);
    if (peek(t, 0) != quote)
        pb_fail(t->b, t->place, "this string is not closed on its line");
    skip(t, 1);
}

static enum pb_token skip_token(struct pb_tokens *t)
{
    int c = peek(t, 0);
    if (c == EOF)
        return PB_TOKEN_END;
    if (isalpha(c) || c == '_') {
        while (isalnum(peek(t, 0)) || peek(t, 0) == '_')
            skip(t, 1);
        return PB_TOKEN_WORD;
    }
    if (isdigit(c) || (c == '.' && isdigit(peek(t, 1)))) {
        skip_number(t);
        return PB_TOKEN_NUMBER;
    }
    if (c == '"' || c == '\'') {
        skip_string(t);
        return PB_TOKEN_STRING;
    }
    skip(t, utf8_size(t->at, (size_t)(t->end - t->at)) ?: 1);
    return PB_TOKEN_SIGN;
}

void pb_advance(struct pb_tokens *t)
{
    skip_blanks_and_comments(t);
    const uint8_t *start = t->at;
    t->place = t->place_at;
    t->kind = skip_token(t);
    if (t->b->failed) {
        t->kind = PB_TOKEN_END;
        start = t->at = t->end;
    }
    t->text = slice_of(start, (size_t)(t->at - start));
}

void pb_tokens_init(struct pb_tokens *t, struct pb_build *b, struct slice text)
{
    *t = (struct pb_tokens){.b = b, .at = text.data, .end = text.data + text.size};
    t->place_at = (struct pb_place){1, 1};
    if (text.size >= 3 && memcmp(text.data, "\xef\xbb\xbf", 3) == 0)
        t->at += 3;
    pb_advance(t);
}

bool pb_sees(const struct pb_tokens *t, const char *token)
{
    return slice_equals_text(t->text, token);
}

bool pb_accept(struct pb_tokens *t, const char *token)
{
    bool seen = pb_sees(t, token);
    if (seen)
        pb_advance(t);
    return seen;
}

void pb_unexpected(struct pb_tokens *t, const char *expected)
{
    if (t->kind == PB_TOKEN_END)
        pb_fail(t->b, t->place, "expected %s, but the text ends", expected);
    else
        pb_fail(t->b, t->place, "expected %s, but found '%.*s'", expected, PB_ARG(t->text));
    pb_advance(t);
}

void pb_expect(struct pb_tokens *t, const char *token)
{
    if (pb_accept(t, token))
        return;
    char quoted[16];
    snprintf(quoted, sizeof(quoted), "'%s'", token);
    pb_unexpected(t, quoted);
}

bool pb_before(struct pb_tokens *t, const char *closing)
{
    if (t->kind != PB_TOKEN_END && !t->b->failed && !pb_sees(t, closing))
        return true;
    pb_expect(t, closing);
    return false;
}

struct slice pb_expect_word(struct pb_tokens *t, const char *what)
{
    struct slice word = t->text;
    if (t->kind != PB_TOKEN_WORD)
        pb_unexpected(t, what);
    pb_advance(t);
    return word;
}

struct slice pb_expect_dotted(struct pb_tokens *t, const char *what)
{
    if (!pb_sees(t, "."))
        buffer_append_slice(&t->b->text, pb_expect_word(t, what));
    while (pb_accept(t, ".")) {
        buffer_append(&t->b->text, ".", 1);
        buffer_append_slice(&t->b->text, pb_expect_word(t, "a name"));
    }
    return pb_keep_text(t->b);
}

struct slice pb_expect_string(struct pb_tokens *t)
{
    if (t->kind != PB_TOKEN_STRING)
        pb_unexpected(t, "a string in quotes");
    for (; t->kind == PB_TOKEN_STRING; pb_advance(t))
        if (!pb_unescape(slice_of(t->text.data + 1, t->text.size - 2), &t->b->text))
            pb_fail(t->b, t->place, "this string has an invalid escape; write a backslash twice");
    return pb_keep_text(t->b);
}

int32_t pb_expect_int32(struct pb_tokens *t)
{
    bool negative = pb_accept(t, "-");
    __int128 number = 0;
    if (!pb_integer_parse(t->text, &number))
        pb_unexpected(t, "a whole number");
    else if (number - negative > INT32_MAX)
        pb_fail(t->b, t->place, "the number %.*s is too large", PB_ARG(t->text));
    pb_advance(t);
    return (int32_t)(negative ? -number : number);
}

/* Reads up to `count_max` digits at *at, and returns how many there were. */
static size_t take_digits(struct slice text, size_t *at, int base, size_t count_max, __int128 *out)
{
    size_t count = 0;
    for (*out = 0; count < count_max && *at < text.size; count++, (*at)++) {
        int c = tolower(text.data[*at]);
        int digit = isdigit(c) ? c - '0' : c - 'a' + 10;
        if (!isxdigit(c) || digit >= base)
            break;
        *out = *out * base + digit;
    }
    return count;
}

bool pb_integer_parse(struct slice text, __int128 *out)
{
    bool negative = text.size > 0 && text.data[0] == '-';
    size_t at = negative;
    int base = at < text.size && text.data[at] == '0' ? 8 : 10;
    if (base == 8 && at + 1 < text.size && tolower(text.data[at + 1]) == 'x') {
        base = 16;
        at += 2;
    }
    size_t count = take_digits(text, &at, base, 30, out);
    *out = negative ? -*out : *out;
    return count > 0 && at == text.size;
}

static bool take_character(struct slice text, size_t *at, size_t digits, struct buffer *out)
{
    __int128 c, low;
    if (take_digits(text, at, 16, digits, &c) != digits || c > 0x10ffff)
        return false;
    size_t next = *at + 2;
    if (c >> 10 == 0xd800 >> 10 && next < text.size && memcmp(text.data + *at, "\\u", 2) == 0 &&
        take_digits(text, &next, 16, 4, &low) == 4 && low >> 10 == 0xdc00 >> 10) {
        c = 0x10000 + ((c & 0x3ff) << 10) + (low & 0x3ff);
        *at = next;
    }
    utf8_add(out, (uint32_t)c);
    return true;
}

static const char ESCAPED[] = "\a\b\f\n\r\t\v\\'\"?", ESCAPES[] = "abfnrtv\\'\"?";

/* *at is behind a backslash. */
static bool take_escape(struct slice text, size_t *at, struct buffer *out)
{
    __int128 value;
    if (take_digits(text, at, 8, 3, &value) == 0) {
        int c = *at < text.size ? text.data[(*at)++] : 0;
        const char *named = memchr(ESCAPES, c, sizeof(ESCAPES) - 1);
        if (c == 'u' || c == 'U')
            return take_character(text, at, c == 'u' ? 4 : 8, out);
        if (named != nullptr)
            value = ESCAPED[named - ESCAPES];
        else if (tolower(c) != 'x' || take_digits(text, at, 16, 2, &value) == 0)
            return false;
    }
    buffer_append(out, &(uint8_t){(uint8_t)value}, 1);
    return true;
}

bool pb_unescape(struct slice text, struct buffer *out)
{
    for (size_t at = 0; at < text.size;) {
        if (text.data[at++] != '\\')
            buffer_append(out, text.data + at - 1, 1);
        else if (!take_escape(text, &at, out))
            return false;
    }
    return true;
}

void pb_escape(struct buffer *out, struct slice bytes, bool ascii)
{
    for (size_t at = 0, size; at < bytes.size; at += MAX(size, 1u)) {
        uint8_t c = bytes.data[at];
        const char *named = c != '?' ? memchr(ESCAPED, c, sizeof(ESCAPED) - 1) : nullptr;
        size = ascii && c >= 0x80 ? 0 : utf8_size(bytes.data + at, bytes.size - at);
        if (named != nullptr)
            buffer_printf(out, "\\%c", ESCAPES[named - ESCAPED]);
        else if (size == 0 || c < 0x20 || c == 0x7f)
            buffer_printf(out, "\\%03o", c);
        else
            buffer_append(out, bytes.data + at, size);
    }
}
