/* Values of the API in JSON. */
#include "broker/console/put.h"

#include <stdio.h>

#include "proto/base/time_text.h"
#include "proto/base/vec.h"

constexpr int64_t YEAR_10000_MS = 253402300800000;
constexpr double REAL_MAX = 9e16;

void put_open(struct buffer *b, const char *key, char bracket)
{
    json_key(b, key);
    json_open(b, bracket);
}

void put_word(struct buffer *b, const char *key, const char *text)
{
    if (key != nullptr)
        json_key(b, key);
    json_text(b, slice_from_text(text));
}

void put_bool(struct buffer *b, const char *key, bool value)
{
    json_key(b, key);
    json_bool(b, value);
}

void put_count(struct buffer *b, const char *key, int64_t value)
{
    if (key != nullptr)
        json_key(b, key);
    if (value < 0)
        json_text(b, SLICE_NULL);
    else
        json_number(b, value);
}

void put_offset(struct buffer *b, const char *key, int64_t offset)
{
    char text[24];
    snprintf(text, sizeof(text), "%lld", (long long)offset);
    put_word(b, key, offset >= 0 ? text : nullptr);
}

void put_ids(struct buffer *b, const char *key, const int32_t *ids, int count)
{
    put_open(b, key, '[');
    FOR_EACH (id, ids, count)
        json_number(b, *id);
    json_close(b, ']');
}

void put_real(struct buffer *b, const char *key, double value)
{
    int64_t hundredths = value >= 0 && value < REAL_MAX ? (int64_t)(value * 100 + 0.5) : -100;
    put_count(b, key, hundredths / 100);
    if (hundredths % 100 != 0)
        buffer_printf(b, ".%02d", (int)(hundredths % 100));
}

void put_time(struct buffer *b, const char *key, int64_t ms)
{
    char text[32];
    bool known = ms >= 0 && ms < YEAR_10000_MS;
    time_text(known ? ms : 0, text);
    put_word(b, key, known ? text : nullptr);
}
