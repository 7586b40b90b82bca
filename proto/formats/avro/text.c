/* Reads a schema's text as Java does, since the text that Java prints is the schema's identity. */
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/formats/avro/avro.h"

static size_t comment_size(const uint8_t *at, size_t left)
{
    if (left < 2 || at[0] != '/' || (at[1] != '/' && at[1] != '*'))
        return 0;
    const uint8_t *end = at[1] == '/' ? memchr(at, '\n', left) : memmem(at + 2, left - 2, "*/", 2);
    return end == nullptr ? left : (size_t)(end - at) + (at[1] == '/' ? 0 : 2);
}

/* Comments become blanks, so that lines and columns stay. */
static struct slice without_comments(struct arena *arena, struct slice text)
{
    uint8_t *copy = nullptr;
    bool is_quoted = false;
    for (size_t i = 0; i < text.size;) {
        size_t size = is_quoted ? 0 : comment_size(text.data + i, text.size - i);
        is_quoted ^= text.data[i] == '"';
        if (size == 0)
            i += text.data[i] == '\\' ? 2 : 1;
        else if (copy == nullptr)
            copy = memcpy(arena_need(arena, text.size), text.data, text.size);
        for (; size > 0; size--, i++)
            copy[i] = copy[i] == '\n' ? '\n' : ' ';
    }
    return copy != nullptr ? slice_of(copy, text.size) : text;
}

static void scientific_write(struct buffer *out, double number)
{
    char text[32];
    for (int digits = 1; digits < DBL_DECIMAL_DIG; digits++) {
        snprintf(text, sizeof(text), "%.*E", digits, number);
        if (strtod(text, nullptr) == number)
            break;
    }
    const char *exponent = strchr(text, 'E') + 1;
    buffer_printf(out, "%.*s%ld", (int)(exponent - text), text, strtol(exponent, nullptr, 10));
}

void avro_real_respell(struct arena *arena, struct json *value)
{
    double number;
    struct buffer text = {0};
    if (!format_real_read(value, false, &number) || !isfinite(number))
        return;
    if (number == 0 || (fabs(number) >= 1e-3 && fabs(number) < 1e7))
        json_double(&text, number);
    else
        scientific_write(&text, number);
    value->kind = JSON_NUMBER;
    value->text = arena_copy(arena, buffer_slice(&text));
    buffer_deinit(&text);
}

static bool is_whole(const struct json *value)
{
    for (size_t i = 0; i < value->text.size; i++)
        if (memchr(".eE", value->text.data[i], 3) != nullptr)
            return false;
    return true;
}

static void numbers_respell(struct arena *arena, struct json *value)
{
    for (; value != nullptr; value = value->next) {
        numbers_respell(arena, value->first);
        if (value->kind != JSON_NUMBER)
            continue;
        if (!is_whole(value))
            avro_real_respell(arena, value);
        else if (slice_equals_text(value->text, "-0"))
            value->text = SLICE("0");
    }
}

struct json *avro_json_read(struct arena *arena, struct slice text, struct buffer *why)
{
    struct json *root = format_json_read(arena, without_comments(arena, text), why);
    numbers_respell(arena, root);
    return root;
}
