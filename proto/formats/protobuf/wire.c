/* Reads and writes Protobuf's binary form. */
#include "proto/formats/protobuf/wire_internal.h"

const struct pb_type_info PB_TYPES[PB_TYPES_COUNT] = {
    [PB_INT32] = {"int32", PB_WIRE_VARINT, PB_INT64, 32, true},
    [PB_INT64] = {"int64", PB_WIRE_VARINT, PB_INT64, 64, true},
    [PB_UINT32] = {"uint32", PB_WIRE_VARINT, PB_INT64, 32, false},
    [PB_UINT64] = {"uint64", PB_WIRE_VARINT, PB_INT64, 64, false},
    [PB_BOOL] = {"bool", PB_WIRE_VARINT, PB_INT64, 0, false},
    [PB_ENUM] = {nullptr, PB_WIRE_VARINT, PB_INT64, 32, true},
    [PB_SINT32] = {"sint32", PB_WIRE_VARINT, PB_SINT64, 32, true},
    [PB_SINT64] = {"sint64", PB_WIRE_VARINT, PB_SINT64, 64, true},
    [PB_FIXED32] = {"fixed32", PB_WIRE_32, PB_FIXED32, 32, false},
    [PB_SFIXED32] = {"sfixed32", PB_WIRE_32, PB_FIXED32, 32, true},
    [PB_FIXED64] = {"fixed64", PB_WIRE_64, PB_FIXED64, 64, false},
    [PB_SFIXED64] = {"sfixed64", PB_WIRE_64, PB_FIXED64, 64, true},
    [PB_FLOAT] = {"float", PB_WIRE_32, PB_FLOAT, 0, false},
    [PB_DOUBLE] = {"double", PB_WIRE_64, PB_DOUBLE, 0, false},
    [PB_STRING] = {"string", PB_WIRE_SIZED, PB_BYTES, 0, false},
    [PB_BYTES] = {"bytes", PB_WIRE_SIZED, PB_BYTES, 0, false},
    [PB_MESSAGE] = {nullptr, PB_WIRE_SIZED, PB_MESSAGE, 0, false},
    [PB_GROUP] = {nullptr, PB_WIRE_GROUP, PB_GROUP, 0, false},
};

static bool take_group(struct slice *rest, struct pb_item *group)
{
    group->data = rest->data;
    struct pb_item item = {0};
    for (size_t depth = 1; depth > 0;) {
        group->value = (uint64_t)(rest->data - group->data);
        if (!pb_take_tag(rest, &item))
            return false;
        if (item.wire == PB_WIRE_GROUP)
            depth++;
        else if (item.wire == PB_WIRE_GROUP_END)
            depth--;
        else if (!pb_take_value(rest, &item))
            return false;
    }
    return item.number == group->number;
}

bool pb_take(struct slice *rest, struct pb_item *item)
{
    if (!pb_take_tag(rest, item) || item->wire == PB_WIRE_GROUP_END)
        return false;
    return item->wire == PB_WIRE_GROUP ? take_group(rest, item) : pb_take_value(rest, item);
}

static size_t varint_write(uint8_t *at, uint64_t value)
{
    size_t size = 0;
    for (; value >= 0x80; value >>= 7)
        at[size++] = (uint8_t)(value | 0x80);
    at[size] = (uint8_t)value;
    return size + 1;
}

void pb_put_varint(struct buffer *out, uint64_t value)
{
    uint8_t *at = buffer_reserve(out, 10);
    out->size += varint_write(at, value);
}

static void put_tag(struct buffer *out, int32_t number, enum pb_wire wire)
{
    pb_put_varint(out, (uint64_t)number << 3 | wire);
}

void pb_put_value(struct buffer *out, struct pb_item item)
{
    uint64_t bits = htole64(item.value);
    if (item.wire == PB_WIRE_32 || item.wire == PB_WIRE_64)
        buffer_append(out, &bits, item.wire == PB_WIRE_32 ? 4 : 8);
    else
        pb_put_varint(out, item.value);
    if (item.wire == PB_WIRE_SIZED)
        buffer_append_slice(out, pb_item_bytes(item));
}

void pb_put(struct buffer *out, struct pb_item item)
{
    put_tag(out, item.number, item.wire);
    pb_put_value(out, item);
}

void pb_put_number(struct buffer *out, int32_t number, int64_t value)
{
    pb_put(out, (struct pb_item){number, PB_WIRE_VARINT, (uint64_t)value, nullptr});
}

void pb_put_bytes(struct buffer *out, int32_t number, struct slice bytes)
{
    if (!slice_is_null(bytes))
        pb_put(out, (struct pb_item){number, PB_WIRE_SIZED, bytes.size, bytes.data});
}

struct pb_opened pb_open(struct buffer *out, int32_t number, enum pb_wire wire)
{
    put_tag(out, number, wire);
    return (struct pb_opened){number, wire, out->size};
}

void pb_close(struct buffer *out, struct pb_opened opened)
{
    if (opened.wire == PB_WIRE_GROUP) {
        put_tag(out, opened.number, PB_WIRE_GROUP_END);
        return;
    }
    uint8_t prefix[10];
    size_t size = out->size - opened.position, prefix_size = varint_write(prefix, size);
    uint8_t *value = buffer_reserve(out, prefix_size) - size;
    memmove(value + prefix_size, value, size);
    memcpy(value, prefix, prefix_size);
    out->size += prefix_size;
}

__int128 pb_integer_decode(enum pb_type type, uint64_t bits)
{
    const struct pb_type_info *info = &PB_TYPES[type];
    if (type == PB_BOOL)
        return bits != 0;
    if (info->bits == 32)
        bits = (uint32_t)bits;
    if (info->family == PB_SINT64)
        return (int64_t)((bits >> 1) ^ -(bits & 1));
    if (!info->is_signed)
        return bits;
    return info->bits == 32 ? (int32_t)bits : (int64_t)bits;
}

bool pb_integer_encode(enum pb_type type, __int128 number, uint64_t *bits)
{
    *bits = (uint64_t)number;
    if (PB_TYPES[type].family == PB_SINT64)
        *bits = number < 0 ? ~(*bits << 1) : *bits << 1;
    return pb_integer_decode(type, *bits) == number;
}

union real {
    float narrow;
    double wide;
    uint32_t narrow_bits;
    uint64_t wide_bits;
};

double pb_real_decode(enum pb_type type, uint64_t bits)
{
    if (type == PB_FLOAT)
        return (union real){.narrow_bits = (uint32_t)bits}.narrow;
    return (union real){.wide_bits = bits}.wide;
}

uint64_t pb_real_encode(enum pb_type type, double number)
{
    if (type == PB_FLOAT)
        return (union real){.narrow = (float)number}.narrow_bits;
    return (union real){.wide = number}.wide_bits;
}

void pb_integer_print(struct buffer *out, __int128 number)
{
    char text[21], *end = text + sizeof(text), *at = end;
    uint64_t rest = (uint64_t)(number < 0 ? -number : number);
    do {
        *--at = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (number < 0)
        *--at = '-';
    buffer_append(out, at, (size_t)(end - at));
}
