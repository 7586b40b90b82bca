/* Turns decimals into text, and back. */
#include "proto/formats/decimal.h"

#include <openssl/bn.h>
#include <openssl/crypto.h>

#include "proto/base/json.h"
#include "proto/formats/limits.h"

constexpr int BYTES_MAX = DECIMAL_DIGITS_MAX / 2;

static void negate(uint8_t *bytes, size_t size)
{
    for (unsigned carry = 1; size-- > 0; carry >>= 8) {
        carry += (uint8_t)~bytes[size];
        bytes[size] = (uint8_t)carry;
    }
}

/* Without the leading bytes that only repeat the sign. */
static struct slice shortest(struct slice bytes)
{
    while (bytes.size > 1 && bytes.data[0] == (bytes.data[1] & 0x80 ? 0xff : 0))
        bytes = slice_of(bytes.data + 1, bytes.size - 1);
    return bytes;
}

static void whole_write(struct slice bytes, bool is_negative, struct buffer *json)
{
    if (bytes.size <= sizeof(int64_t)) {
        uint64_t value = is_negative ? UINT64_MAX : 0;
        for (size_t i = 0; i < bytes.size; i++)
            value = value << 8 | bytes.data[i];
        json_number(json, (int64_t)value);
        return;
    }
    uint8_t amount[BYTES_MAX];
    memcpy(amount, bytes.data, bytes.size);
    if (is_negative)
        negate(amount, bytes.size);
    BIGNUM *number = BN_bin2bn(amount, (int)bytes.size, nullptr);
    CHECK(number != nullptr);
    BN_set_negative(number, is_negative);
    char *text = BN_bn2dec(number);
    CHECK(text != nullptr);
    json_raw(json, slice_from_text(text));
    OPENSSL_free(text);
    BN_free(number);
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

/* Puts `count` characters before the last `behind` ones. */
static void insert(struct buffer *b, size_t behind, char c, size_t count)
{
    uint8_t *at = buffer_reserve(b, count) - behind;
    memmove(at + count, at, behind);
    memset(at, c, count);
    b->size += count;
}

bool decimal_write(struct buffer *json, struct slice bytes, int scale)
{
    size_t digits = 0, places = (size_t)scale;
    bytes = shortest(bytes);
    if (bytes.size > BYTES_MAX)
        return false;
    whole_write(bytes, bytes.size > 0 && bytes.data[0] >= 0x80, json);
    while (digits < json->size && is_digit(json->data[json->size - 1 - digits]))
        digits++;
    if (digits <= places)
        insert(json, digits, '0', places + 1 - digits);
    if (places > 0)
        insert(json, places, '.', 1);
    return true;
}

/* Gives the digits of the number times 10^scale, behind one zero and before a NUL. */
static bool digits_read(struct slice text, int precision, int scale, struct buffer *digits)
{
    int64_t zeros = scale, exponent = 0;
    bool has_point = false;
    size_t sign = text.size > 0 && text.data[0] == '-', i = sign;
    buffer_append(digits, "0", 1);
    for (; i < text.size && (is_digit(text.data[i]) || (text.data[i] == '.' && !has_point)); i++) {
        zeros -= has_point;
        if (text.data[i] == '.')
            has_point = true;
        else if (text.data[i] != '0' || digits->size > 1)
            buffer_append(digits, text.data + i, 1);
    }
    if (i == sign + has_point)
        return false;
    if (i < text.size && ((text.data[i] | 0x20) != 'e' ||
                          !slice_to_number(slice_of(text.data + i + 1, text.size - i - 1),
                                           INT32_MIN, INT32_MAX, &exponent)))
        return false;
    zeros = digits->size > 1 ? zeros + exponent : 0;
    for (; zeros < 0 && digits->data[digits->size - 1] == '0'; zeros++)
        digits->size--;
    if (zeros < 0 || (int64_t)digits->size - 1 + zeros > precision)
        return false;
    insert(digits, 0, '0', (size_t)zeros);
    buffer_append(digits, "", 1);
    return true;
}

bool decimal_read(struct slice text, int precision, int scale, size_t size_min, struct buffer *out)
{
    struct buffer digits = {0};
    BIGNUM *number = nullptr;
    if (digits_read(text, precision, scale, &digits))
        CHECK(BN_dec2bn(&number, (const char *)digits.data) > 0);
    buffer_deinit(&digits);
    if (number == nullptr)
        return false;
    uint8_t bytes[BYTES_MAX] = {0};
    size_t size = 1 + (size_t)BN_bn2bin(number, bytes + 1);
    BN_free(number);
    if (text.data[0] == '-')
        negate(bytes, size);
    struct slice value = shortest(slice_of(bytes, size));
    if (size_min > value.size && size_min <= BYTES_MAX)
        insert(out, 0, (char)bytes[0], size_min - value.size);
    buffer_append_slice(out, value);
    return true;
}

bool decimal_read_whole(struct slice text, __int128 *out)
{
    struct buffer digits = {0};
    bool good = digits_read(text, 20, 0, &digits);
    *out = 0;
    for (const uint8_t *at = digits.data; good && *at != 0; at++)
        *out = *out * 10 + (text.data[0] == '-' ? '0' - *at : *at - '0');
    buffer_deinit(&digits);
    return good;
}
