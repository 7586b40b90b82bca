/* Reads the JSON of schemas and records. */
#include "proto/formats/format.h"

#include <math.h>
#include <stdlib.h>

#include "proto/base/map.h"

static void merge_repeated_keys(struct json *value)
{
    struct map seen = {0};
    for (struct json **link = &value->first, *at; (at = *link) != nullptr;) {
        merge_repeated_keys(at);
        struct json *earlier = value->kind == JSON_MAP ? map_find(&seen, at->key) : nullptr;
        if (earlier != nullptr) {
            *link = at->next;
            at->next = earlier->next;
            *earlier = *at;
            continue;
        }
        if (value->kind == JSON_MAP && at->next != nullptr)
            map_put(&seen, at->key, at);
        link = &at->next;
    }
    map_deinit(&seen);
}

static void explain(struct slice text, size_t stop, struct buffer *why)
{
    size_t line = 1, column = 1;
    int depth = 0;
    bool is_quoted = false, is_escaped = false;
    for (size_t i = 0; i < stop; i++) {
        uint8_t c = text.data[i];
        line += c == '\n';
        column = c == '\n' ? 1 : column + ((c & 0xc0) != 0x80);
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        if (!is_quoted)
            depth += (c == '{' || c == '[') - (c == '}' || c == ']');
    }
    buffer_printf(why, "line %zu, column %zu: ", line, column);
    if (depth > SCHEMA_JSON_DEPTH_MAX)
        buffer_printf(why, "the JSON is nested deeper than %d levels", SCHEMA_JSON_DEPTH_MAX);
    else if (stop == text.size && (depth > 0 || is_quoted))
        buffer_printf(why, "the JSON ends too early");
    else
        buffer_printf(why, "this is not valid JSON");
}

struct json *format_json_read(struct arena *arena, struct slice text, struct buffer *why)
{
    size_t stop;
    struct json *value = json_read_strict(arena, text, SCHEMA_JSON_DEPTH_MAX, &stop);
    if (value != nullptr)
        merge_repeated_keys(value);
    else if (arena_alloc(arena, sizeof(*value)) == nullptr)
        buffer_printf(why, "the JSON needs more than %zu bytes of memory", arena->limit_bytes);
    else
        explain(text, stop, why);
    return value;
}

bool format_json_check(struct slice text, struct buffer *why)
{
    size_t stop;
    bool good = json_is_valid(text, SCHEMA_JSON_DEPTH_MAX, &stop);
    if (!good)
        explain(text, stop, why);
    return good;
}

bool format_real_read(const struct json *value, bool is_float, double *out)
{
    if ((value->kind != JSON_NUMBER && value->kind != JSON_STRING) || value->text.size == 0)
        return false;
    char *text = slice_to_text(value->text), *end;
    *out = is_float ? strtof(text, &end) : strtod(text, &end);
    bool is_word = strcmp(text, "NaN") == 0 || strcmp(text + (text[0] == '-'), "Infinity") == 0;
    bool is_number = isfinite(*out) && strspn(text, "+-.0123456789eE") == value->text.size;
    bool good = end == text + value->text.size && (is_word || is_number);
    free(text);
    return good;
}
