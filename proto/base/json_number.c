/* Writes numbers. printf is left for rare ones, since it takes longer than decoding a record. */
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/json.h"

static void write_whole(struct buffer *b, bool is_negative, uint64_t value)
{
    char text[24], *end = text + sizeof(text), *at = end;
    do
        *--at = (char)('0' + value % 10);
    while ((value /= 10) > 0);
    if (is_negative)
        *--at = '-';
    json_raw(b, slice_of(at, (size_t)(end - at)));
}

void json_number(struct buffer *b, int64_t value)
{
    write_whole(b, value < 0, value < 0 ? -(uint64_t)value : (uint64_t)value);
}

/* Steele and White's method: it writes digits until no other number with `bits` bits is as near.
 * The unit is a quarter of the last bit, as the neighbour below a power of two is half as far
 * away. */
static void write_fraction(struct buffer *b, double value, int bits)
{
    int exponent;
    double mantissa = frexp(value, &exponent);
    int shift = bits - exponent + 2;
    __uint128_t one = (__uint128_t)1 << shift, above = 2, below = mantissa == 0.5 ? 1 : 2;
    __uint128_t rest = (uint64_t)(mantissa * (double)(4ull << bits)) & (one - 1);
    char text[32] = ".";
    size_t size = 1;
    for (bool down = false, up = false; !down && !up;) {
        rest *= 10;
        above *= 10;
        below *= 10;
        unsigned digit = (unsigned)(rest >> shift);
        rest &= one - 1;
        down = rest < below;
        up = rest + above > one;
        text[size++] = (char)('0' + digit + (up && (!down || 2 * rest + digit % 2 > one)));
    }
    buffer_append(b, text, size);
}

static void write_by_trying(struct buffer *b, double value, bool is_float)
{
    char text[32];
    for (int digits = is_float ? FLT_DIG : DBL_DIG; digits <= DBL_DECIMAL_DIG; digits++) {
        snprintf(text, sizeof(text), "%.*g", digits, value);
        if ((is_float ? strtof(text, nullptr) : strtod(text, nullptr)) == value)
            break;
    }
    json_raw(b, slice_from_text(text));
    if (strpbrk(text, ".e") == nullptr)
        buffer_append(b, ".0", 2);
}

static void write_real(struct buffer *b, double value, int bits)
{
    double size = fabs(value);
    if (!isfinite(value)) {
        json_text(b, slice_from_text(isnan(value) ? "NaN" : value > 0 ? "Infinity" : "-Infinity"));
    } else if (size == 0 || (size >= 1e-6 && size < (double)(1ull << bits))) {
        write_whole(b, signbit(value), (uint64_t)size);
        write_fraction(b, size, bits);
    } else {
        write_by_trying(b, value, bits == FLT_MANT_DIG);
    }
}

void json_double(struct buffer *b, double value)
{
    write_real(b, value, DBL_MANT_DIG);
}

void json_float(struct buffer *b, float value)
{
    write_real(b, value, FLT_MANT_DIG);
}
