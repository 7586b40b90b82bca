/* Protobuf's binary form, without a schema: tags, varints, lengths and scalar types. */
#pragma once

#include <endian.h>

#include "proto/base/arena.h"
#include "proto/base/buffer.h"
#include "proto/base/order.h"
#include "proto/base/vec.h"

constexpr int PB_NUMBER_MAX = 536870911;

enum pb_wire {
    PB_WIRE_VARINT,
    PB_WIRE_64,
    PB_WIRE_SIZED,
    PB_WIRE_GROUP,
    PB_WIRE_GROUP_END,
    PB_WIRE_32,
};

/* The numbers are those of descriptors. */
enum pb_type {
    PB_NAMED, /* a message or an enum, until it is linked */
    PB_DOUBLE,
    PB_FLOAT,
    PB_INT64,
    PB_UINT64,
    PB_INT32,
    PB_FIXED64,
    PB_FIXED32,
    PB_BOOL,
    PB_STRING,
    PB_GROUP,
    PB_MESSAGE,
    PB_BYTES,
    PB_UINT32,
    PB_ENUM,
    PB_SFIXED32,
    PB_SFIXED64,
    PB_SINT32,
    PB_SINT64,
    PB_TYPES_COUNT,
};

struct pb_type_info {
    const char *name; /* NULL unless it is a scalar */
    enum pb_wire wire;
    enum pb_type family; /* types of one family read each other's values */
    int bits;            /* 0 unless it is an integer or an enum */
    bool is_signed;
};

extern const struct pb_type_info PB_TYPES[PB_TYPES_COUNT];

/* One field as it was written. Zeroed, it is the zero of every type. */
struct pb_item {
    int32_t number;
    enum pb_wire wire;
    uint64_t value;      /* the bits of a number, or the size of `data` */
    const uint8_t *data; /* where the value begins */
};

static inline struct slice pb_item_bytes(struct pb_item item)
{
    return item.value > 0 ? slice_of(item.data, item.value) : SLICE("");
}

static inline bool pb_is_number(enum pb_wire wire)
{
    return wire != PB_WIRE_SIZED && wire != PB_WIRE_GROUP;
}

/* The pb_take functions read from the front of `rest`. False: it is cut off or malformed. */
static inline bool pb_take_varint(struct slice *rest, uint64_t *out)
{
    uint64_t value = 0;
    for (size_t i = 0; i < rest->size && i < 10; i++) {
        value |= (uint64_t)(rest->data[i] & 0x7f) << (7 * i);
        if (rest->data[i] < 0x80) {
            *rest = slice_of(rest->data + i + 1, rest->size - i - 1);
            *out = value;
            return true;
        }
    }
    return false;
}

static inline bool pb_take_tag(struct slice *rest, struct pb_item *item)
{
    uint64_t tag;
    if (!pb_take_varint(rest, &tag) || tag < 8 || tag > UINT32_MAX)
        return false;
    *item = (struct pb_item){.number = (int32_t)(tag >> 3), .wire = tag & 7};
    return item->wire <= PB_WIRE_32;
}

/* A value of item->wire, which is not a group. */
static inline bool pb_take_value(struct slice *rest, struct pb_item *item)
{
    uint64_t size = item->wire == PB_WIRE_32 ? 4 : 8;
    item->data = rest->data;
    if (item->wire == PB_WIRE_VARINT)
        return pb_take_varint(rest, &item->value);
    if ((item->wire == PB_WIRE_SIZED && !pb_take_varint(rest, &size)) || size > rest->size)
        return false;
    item->data = rest->data;
    item->value = size;
    if (item->wire != PB_WIRE_SIZED) {
        uint64_t bits = 0;
        if (size == 4)
            memcpy(&bits, rest->data, 4);
        else
            memcpy(&bits, rest->data, 8);
        item->value = le64toh(bits);
    }
    *rest = slice_of(rest->data + size, rest->size - size);
    return true;
}

/* A tag and its value. A group's bytes are those between its two tags. */
bool pb_take(struct slice *rest, struct pb_item *item);

void pb_put_varint(struct buffer *out, uint64_t value);
void pb_put_value(struct buffer *out, struct pb_item item);
void pb_put(struct buffer *out, struct pb_item item);
void pb_put_number(struct buffer *out, int32_t number, int64_t value);
/* Writes nothing for a null slice. */
void pb_put_bytes(struct buffer *out, int32_t number, struct slice bytes);

/* What is appended between pb_open() and pb_close() becomes the value of a field. */
struct pb_opened {
    int32_t number;
    enum pb_wire wire;
    size_t position;
};
struct pb_opened pb_open(struct buffer *out, int32_t number, enum pb_wire wire);
void pb_close(struct buffer *out, struct pb_opened opened);

/* Between numbers and their bits. False: the type cannot hold the number. */
__int128 pb_integer_decode(enum pb_type type, uint64_t bits);
bool pb_integer_encode(enum pb_type type, __int128 number, uint64_t *bits);
double pb_real_decode(enum pb_type type, uint64_t bits);
uint64_t pb_real_encode(enum pb_type type, double number);
void pb_integer_print(struct buffer *out, __int128 number);
