/* Calculates with the digits of a number's text. */
#include "proto/formats/json_schema/number.h"

#include "proto/base/check.h"

constexpr int EXPONENT_MAX = 1000000000;
constexpr int FACTOR_DIGITS_MAX = 18;

/* sign * digits * 10^exponent. The digits have no zero at either end, but may have a point. */
struct digits {
    int sign;
    const uint8_t *at;
    int64_t count, exponent;
};

static int64_t take_exponent(struct slice *text)
{
    size_t end = 0;
    int64_t exponent = 0, sign = 1;
    while (end < text->size && text->data[end] != 'e' && text->data[end] != 'E')
        end++;
    for (size_t i = end + 1; i < text->size; i++) {
        if (text->data[i] == '-')
            sign = -1;
        else if (text->data[i] != '+')
            exponent = MIN(exponent * 10 + (text->data[i] - '0'), EXPONENT_MAX);
    }
    text->size = end;
    return sign * exponent;
}

static struct digits digits_of(struct slice text)
{
    struct digits d = {.exponent = take_exponent(&text)};
    int64_t zeros = 0;
    bool is_fraction = false;
    for (const uint8_t *at = text.data; at < text.data + text.size; at++) {
        d.exponent -= is_fraction;
        if (*at == '.') {
            is_fraction = true;
        } else if (*at == '0') {
            zeros += d.count > 0;
        } else if (*at != '-') {
            d.at = d.count == 0 ? at : d.at;
            d.count += zeros + 1;
            zeros = 0;
        }
    }
    d.exponent += zeros;
    d.sign = text.data[0] == '-' ? -1 : 1;
    return d.count > 0 ? d : (struct digits){0};
}

/* Gives zeros behind the last digit. */
static int take_digit(struct digits *d)
{
    if (d->count == 0)
        return 0;
    d->count--;
    d->at += *d->at == '.';
    return *d->at++ - '0';
}

int js_number_compare(struct slice a, struct slice b)
{
    struct digits x = digits_of(a), y = digits_of(b);
    if (x.sign != y.sign)
        return x.sign < y.sign ? -1 : 1;
    int64_t order = (x.count + x.exponent) - (y.count + y.exponent);
    while (order == 0 && x.count + y.count > 0)
        order = take_digit(&x) - take_digit(&y);
    return x.sign * ((order > 0) - (order < 0));
}

bool js_number_is_whole(struct slice number)
{
    return digits_of(number).exponent >= 0;
}

bool js_number_fits(struct slice number)
{
    int64_t exponent = take_exponent(&number);
    return exponent > -EXPONENT_MAX && exponent < EXPONENT_MAX;
}

enum js_answer js_number_is_multiple(struct slice number, struct slice factor)
{
    struct digits n = digits_of(number), f = digits_of(factor);
    uint64_t divisor = 0, rest = 0;
    if (n.sign == 0 || js_number_compare(number, factor) == 0)
        return JS_YES;
    if (n.exponent < f.exponent)
        return JS_NO;
    if (f.count > FACTOR_DIGITS_MAX)
        return JS_MAYBE;
    while (f.count > 0)
        divisor = divisor * 10 + (uint64_t)take_digit(&f);
    /* The divisor has fewer than 64 twos and fives, so more zeros change nothing. */
    for (int64_t left = n.count + MIN(n.exponent - f.exponent, 64); left > 0; left--)
        rest = (rest * 10 + (uint64_t)take_digit(&n)) % divisor;
    return rest == 0 ? JS_YES : JS_NO;
}
