/* Reads and writes the wire types. */
#include "proto/wire.h"
#include "proto/base/utf8.h"

constexpr int STRING_SIZE_MAX = INT16_MAX;

void wire_reader_init(struct wire_reader *r, struct slice bytes, struct arena *arena)
{
    const uint8_t *at = bytes.data ? bytes.data : (const uint8_t *)"";
    *r = (struct wire_reader){.at = at, .end = at + bytes.size, .arena = arena};
}

void wire_fail(struct wire_reader *r, int err)
{
    if (r->err == 0)
        r->err = err;
    r->at = r->end;
}

double wire_get_f64(struct wire_reader *r)
{
    uint64_t bits = (uint64_t)wire_get_i64(r);
    double value;
    memcpy(&value, &bits, sizeof(value));
    return value;
}

struct uuid wire_get_uuid(struct wire_reader *r)
{
    struct uuid id = UUID_ZERO;
    const uint8_t *p = wire_take(r, sizeof(id.bytes));
    if (p != nullptr)
        memcpy(id.bytes, p, sizeof(id.bytes));
    return id;
}

/* A varint that does not fit into 32 bits is malformed. */
uint32_t wire_get_uvarint(struct wire_reader *r)
{
    uint32_t value = 0;
    for (int shift = 0; shift < 32; shift += 7) {
        const uint8_t *p = wire_take(r, 1);
        if (p == nullptr)
            return 0;
        uint32_t part = *p & 0x7f;
        if (32 - shift < 7 && part >> (32 - shift) != 0)
            break;
        value |= part << shift;
        if (*p < 0x80)
            return value;
    }
    wire_fail(r, -EBADMSG);
    return 0;
}

/* Checks a length or count. Returns -1 for null, otherwise 0..max, and 0 if the reader has
 * failed. */
static int64_t get_length(struct wire_reader *r, int64_t length, bool nullable, int64_t max)
{
    if (r->err != 0)
        return 0;
    if (length < -1 || length > max || (length == -1 && !nullable)) {
        wire_fail(r, -EBADMSG);
        return 0;
    }
    return length;
}

static struct slice get_slice(struct wire_reader *r, int64_t length)
{
    if (length < 0 || r->err != 0)
        return SLICE_NULL;
    const uint8_t *p = wire_take(r, (size_t)length);
    return p ? slice_of(p, (size_t)length) : SLICE_NULL;
}

/* Replaces invalid UTF-8 by '?'. Clients expect valid UTF-8 when they read a string back, and some
 * have crashed on a group's name that was not. Kafka's decoder inserts a replacement character as
 * well. */
static struct slice text_mend(struct wire_reader *r, struct slice s)
{
    if (r->arena == nullptr || utf8_is_valid(s))
        return s;
    uint8_t *out = arena_alloc(r->arena, s.size);
    if (out == nullptr) {
        wire_fail(r, -ENOMEM);
        return SLICE_NULL;
    }
    for (size_t i = 0; i < s.size;) {
        size_t size = utf8_size(s.data + i, s.size - i);
        if (size > 0)
            memcpy(out + i, s.data + i, size);
        else
            out[i] = '?';
        i += MAX(size, (size_t)1);
    }
    return slice_of(out, s.size);
}

struct slice wire_get_string(struct wire_reader *r, bool flexible, bool nullable)
{
    int64_t length = flexible ? (int64_t)wire_get_uvarint(r) - 1 : wire_get_i16(r);
    return text_mend(r, get_slice(r, get_length(r, length, nullable, STRING_SIZE_MAX)));
}

struct slice wire_get_bytes(struct wire_reader *r, bool flexible, bool nullable)
{
    int64_t length = flexible ? (int64_t)wire_get_uvarint(r) - 1 : wire_get_i32(r);
    return get_slice(r, get_length(r, length, nullable, INT32_MAX));
}

struct records wire_get_records(struct wire_reader *r, bool flexible, bool nullable)
{
    return (struct records){.bytes = wire_get_bytes(r, flexible, nullable)};
}

void *wire_get_array(struct wire_reader *r, bool flexible, bool nullable, struct wire_item item,
                     int32_t *count)
{
    int64_t length = flexible ? (int64_t)wire_get_uvarint(r) - 1 : wire_get_i32(r);
    int64_t length_max = MIN((int64_t)(wire_remaining(r) / item.wire_size_min), INT32_MAX);
    *count = (int32_t)get_length(r, length, nullable, length_max);
    if (*count <= 0)
        return nullptr;
    r->items += (size_t)*count;
    void *items = arena_alloc_array(r->arena, (size_t)*count, item.memory_size);
    if (items == nullptr) {
        wire_fail(r, -ENOMEM);
        *count = 0;
    }
    return items;
}

void *wire_get_presence(struct wire_reader *r, size_t memory_size)
{
    if (wire_get_i8(r) < 0 || r->err != 0)
        return nullptr;
    void *item = arena_alloc(r->arena, memory_size);
    if (item == nullptr)
        wire_fail(r, -ENOMEM);
    return item;
}

uint32_t wire_get_tag_count(struct wire_reader *r)
{
    uint32_t count = wire_get_uvarint(r);
    if (count > wire_remaining(r) / 2) { /* each has an id and a size, of at least one byte each */
        wire_fail(r, -EBADMSG);
        return 0;
    }
    return count;
}

struct wire_tag wire_tag_open(struct wire_reader *r)
{
    struct wire_tag tag = {.id = wire_get_uvarint(r), .outer_end = r->end};
    uint32_t size = wire_get_uvarint(r);
    if (r->err == 0 && size > wire_remaining(r))
        wire_fail(r, -EBADMSG);
    if (r->err == 0)
        r->end = r->at + size;
    return tag;
}

void wire_tag_skip(struct wire_reader *r)
{
    r->at = r->end;
}

void wire_tag_close(struct wire_reader *r, struct wire_tag tag)
{
    if (r->at != r->end)
        wire_fail(r, -EBADMSG);
    r->end = tag.outer_end;
    if (r->err != 0)
        r->at = r->end;
}

void wire_skip_tags(struct wire_reader *r)
{
    for (uint32_t left = wire_get_tag_count(r); left > 0 && r->err == 0; left--) {
        struct wire_tag tag = wire_tag_open(r);
        wire_tag_skip(r);
        wire_tag_close(r, tag);
    }
}

void wire_writer_init(struct wire_writer *w, struct buffer *out)
{
    *w = (struct wire_writer){.out = out};
}

void wire_writer_deinit(struct wire_writer *w)
{
    vec_deinit(&w->splices);
}

/* After an overflow the buffer begins again. So the remaining writes have a place to go, and take
 * no more memory. */
uint8_t *wire_grow(struct wire_writer *w, size_t size)
{
    if (w->size_max != 0 && w->out->size + size > w->size_max) {
        w->overflow = true;
        buffer_clear(w->out);
    }
    return buffer_reserve(w->out, size);
}

static void put_all(struct wire_writer *w, const uint8_t *data, size_t size)
{
    if (size > 0)
        memcpy(wire_extend(w, size), data, size);
}

void wire_put_f64(struct wire_writer *w, double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof(bits));
    wire_put_i64(w, (int64_t)bits);
}

void wire_put_uuid(struct wire_writer *w, struct uuid value)
{
    memcpy(wire_extend(w, sizeof(value.bytes)), value.bytes, sizeof(value.bytes));
}

static int varint_size(uint64_t value)
{
    int size = 1;
    while (value >>= 7)
        size++;
    return size;
}

static void varint_store(uint8_t *p, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        *p++ = (uint8_t)(value | 0x80);
    *p = (uint8_t)value;
}

void wire_put_uvarint(struct wire_writer *w, uint32_t value)
{
    varint_store(wire_extend(w, (size_t)varint_size(value)), value);
}

/* Writes a length, or -1 for null. fixed_size is the size of the length in the inflexible
 * encoding. */
static void put_length(struct wire_writer *w, bool flexible, int fixed_size, int64_t length)
{
    if (flexible)
        wire_put_uvarint(w, (uint32_t)(length + 1));
    else if (fixed_size == 2)
        wire_put_i16(w, (int16_t)length);
    else
        wire_put_i32(w, (int32_t)length);
}

void wire_put_string(struct wire_writer *w, bool flexible, bool nullable, struct slice value)
{
    bool null = slice_is_null(value) && nullable;
    size_t size = MIN(value.size, (size_t)STRING_SIZE_MAX);
    put_length(w, flexible, 2, null ? -1 : (int64_t)size);
    put_all(w, value.data, size);
}

void wire_put_bytes(struct wire_writer *w, bool flexible, bool nullable, struct slice value)
{
    CHECK(value.size < INT32_MAX);
    bool null = slice_is_null(value) && nullable;
    put_length(w, flexible, 4, null ? -1 : (int64_t)value.size);
    put_all(w, value.data, value.size);
}

void wire_put_records(struct wire_writer *w, bool flexible, bool nullable, struct records value)
{
    if (value.file == nullptr) {
        wire_put_bytes(w, flexible, nullable, value.bytes);
        return;
    }
    CHECK(value.file->size >= 0);
    put_length(w, flexible, 4, value.file->size);
    struct wire_splice splice = {.offset = w->out->size, .file = value.file};
    vec_push(&w->splices, splice);
    w->splices_bytes += (size_t)value.file->size;
}

void wire_put_count(struct wire_writer *w, bool flexible, bool nullable, int32_t count)
{
    put_length(w, flexible, 4, count < 0 ? (nullable ? -1 : 0) : count);
}

void wire_put_presence(struct wire_writer *w, bool present)
{
    wire_put_i8(w, present ? 1 : -1);
}

size_t wire_tag_begin(struct wire_writer *w, uint32_t id)
{
    wire_put_uvarint(w, id);
    return w->out->size;
}

void wire_tag_end(struct wire_writer *w, size_t begin)
{
    if (w->overflow)
        return;
    size_t size = w->out->size - begin;
    size_t prefix = (size_t)varint_size(size);
    CHECK(w->splices.count == 0 || w->splices.items[w->splices.count - 1].offset < begin);
    wire_extend(w, prefix);
    uint8_t *at = w->out->data + begin;
    memmove(at + prefix, at, size);
    varint_store(at, size);
}
