/*
 * Reading and writing Kafka's wire types: big-endian integers, varints, strings, arrays, tagged
 * fields.
 *
 * The reader never goes past its end, and does not trust counts. It accepts an array only if the
 * remaining bytes can hold it. The memory for arrays comes from the arena, whose limit covers the
 * whole request. After an error, every later read returns 0 or null, so decoders need to check only
 * once, at the end. Strings and records that were read point into the frame.
 *
 * The writer appends to a buffer. Records that are in a file are not copied. The writer notes where
 * they belong (a splice), and the connection sends them from the file between the buffer's bytes.
 *
 * `flexible` chooses between Kafka's two encodings: compact lengths (a varint, plus one) or fixed
 * ones (int16 for strings, int32 for the rest). `nullable` tells whether null is allowed.
 */
#pragma once

#include <errno.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/buffer.h"
#include "proto/base/check.h"
#include "proto/base/slice.h"
#include "proto/base/vec.h"

/* Bytes of a file that will be sent. release(owner) must be called exactly once, when they were
 * sent or are dropped. */
struct file_range {
    int fd;
    const uint8_t *bytes; /* not NULL: they are here, and there is no file */
    int64_t position;
    int32_t size;
    void *owner;
    void (*release)(void *owner);
};

/* The records of an answer, in memory or (file != NULL) in a file. Decoded records are in
 * memory. */
struct records {
    struct slice bytes;
    struct file_range *file;
};

struct wire_reader {
    const uint8_t *at;
    const uint8_t *end;
    struct arena *arena;
    size_t items; /* of all arrays so far */
    int err;      /* 0; -EBADMSG: malformed; -ENOMEM: the arena's limit is reached */
};

/* `arena` may be NULL if only headers and varints are read. */
void wire_reader_init(struct wire_reader *r, struct slice bytes, struct arena *arena);
void wire_fail(struct wire_reader *r, int err);

static inline size_t wire_remaining(const struct wire_reader *r)
{
    return (size_t)(r->end - r->at);
}

/* Takes the next `size` bytes. Returns NULL, and the reader has failed, if there are fewer. */
static inline const uint8_t *wire_take(struct wire_reader *r, size_t size)
{
    if (__builtin_expect(wire_remaining(r) < size, 0)) {
        wire_fail(r, -EBADMSG);
        return nullptr;
    }
    const uint8_t *taken = r->at;
    r->at += size;
    return taken;
}

static inline uint64_t wire_load(const uint8_t *p, int size)
{
    uint64_t value = 0;
    for (int i = 0; i < size; i++)
        value = value << 8 | p[i];
    return value;
}

static inline void wire_store(uint8_t *p, uint64_t value, int size)
{
    for (int i = size - 1; i >= 0; i--) {
        p[i] = (uint8_t)value;
        value >>= 8;
    }
}

#define WIRE_GET(name, type)                                                                       \
    static inline type wire_get_##name(struct wire_reader *r)                                      \
    {                                                                                              \
        const uint8_t *p = wire_take(r, sizeof(type));                                             \
        return p ? (type)wire_load(p, sizeof(type)) : 0;                                           \
    }
WIRE_GET(i8, int8_t)
WIRE_GET(i16, int16_t)
WIRE_GET(u16, uint16_t)
WIRE_GET(i32, int32_t)
WIRE_GET(u32, uint32_t)
WIRE_GET(i64, int64_t)
#undef WIRE_GET

static inline bool wire_get_bool(struct wire_reader *r)
{
    return wire_get_i8(r) != 0;
}

double wire_get_f64(struct wire_reader *r);
struct uuid wire_get_uuid(struct wire_reader *r);
uint32_t wire_get_uvarint(struct wire_reader *r);
/* Reads a string. Bytes that are not valid UTF-8 become '?'. */
struct slice wire_get_string(struct wire_reader *r, bool flexible, bool nullable);
struct slice wire_get_bytes(struct wire_reader *r, bool flexible, bool nullable);
struct records wire_get_records(struct wire_reader *r, bool flexible, bool nullable);

/* The size of an array's elements: the fewest bytes that one needs on the wire, and its size in
 * memory. */
struct wire_item {
    size_t wire_size_min;
    size_t memory_size;
};

/* Reads an array's count and returns zeroed memory for its elements. Returns NULL with *count -1
 * for null, and NULL with *count 0 for an empty array or a failed reader. */
void *wire_get_array(struct wire_reader *r, bool flexible, bool nullable, struct wire_item item,
                     int32_t *count);

/* Reads whether a nullable struct follows. If so, returns zeroed memory for it. NULL: it is null,
 * or the reader has failed. */
void *wire_get_presence(struct wire_reader *r, size_t memory_size);

/* To read tagged fields, call wire_get_tag_count(). Then, for each field, call wire_tag_open(),
 * read its value or call wire_tag_skip(), and call wire_tag_close(). Between open and close, the
 * reader ends where the field ends. Closing fails unless the whole field was read. */
struct wire_tag {
    uint32_t id;
    const uint8_t *outer_end;
};
uint32_t wire_get_tag_count(struct wire_reader *r);
struct wire_tag wire_tag_open(struct wire_reader *r);
void wire_tag_skip(struct wire_reader *r);
void wire_tag_close(struct wire_reader *r, struct wire_tag tag);

/* Skips all tagged fields, for a struct that knows none. */
void wire_skip_tags(struct wire_reader *r);

struct wire_splice {
    size_t offset; /* the file's bytes come before the byte at this offset of `out` */
    struct file_range *file;
};

struct wire_writer {
    struct buffer *out;
    VEC(struct wire_splice) splices;
    size_t splices_bytes; /* sum of the splices' sizes */
    size_t size_max;      /* 0: no limit */
    bool overflow;        /* `out` would have exceeded size_max; its content is then invalid */
};

/* The writer appends to `out`, which belongs to the caller. wire_writer_deinit() frees the list of
 * splices, but not their files. Encoders need not check `overflow`: the caller that set size_max
 * checks it at the end. */
void wire_writer_init(struct wire_writer *w, struct buffer *out);
void wire_writer_deinit(struct wire_writer *w);

/* Returns the number of bytes written, including splices. Bytes that were in the buffer before
 * count as well. */
static inline size_t wire_written(const struct wire_writer *w)
{
    return w->out->size + w->splices_bytes;
}

uint8_t *wire_grow(struct wire_writer *w, size_t size);

static inline uint8_t *wire_extend(struct wire_writer *w, size_t size)
{
    struct buffer *b = w->out;
    uint8_t *at = b->capacity - b->size >= size ? b->data + b->size : wire_grow(w, size);
    b->size += size;
    return at;
}

#define WIRE_PUT(name, type)                                                                       \
    static inline void wire_put_##name(struct wire_writer *w, type value)                          \
    {                                                                                              \
        wire_store(wire_extend(w, sizeof(type)), (uint64_t)value, sizeof(type));                   \
    }
WIRE_PUT(i8, int8_t)
WIRE_PUT(i16, int16_t)
WIRE_PUT(u16, uint16_t)
WIRE_PUT(i32, int32_t)
WIRE_PUT(u32, uint32_t)
WIRE_PUT(i64, int64_t)
WIRE_PUT(bool, bool)
#undef WIRE_PUT

void wire_put_f64(struct wire_writer *w, double value);
void wire_put_uuid(struct wire_writer *w, struct uuid value);
void wire_put_uvarint(struct wire_writer *w, uint32_t value);

/* If null is not allowed, it is written as an empty value. Strings are cut after 32,767 bytes. */
void wire_put_string(struct wire_writer *w, bool flexible, bool nullable, struct slice value);
void wire_put_bytes(struct wire_writer *w, bool flexible, bool nullable, struct slice value);
void wire_put_records(struct wire_writer *w, bool flexible, bool nullable, struct records value);
void wire_put_count(struct wire_writer *w, bool flexible, bool nullable, int32_t count);
/* Writes whether a nullable struct follows. */
void wire_put_presence(struct wire_writer *w, bool present);

/* To write a tagged field, call wire_tag_begin(), write the value, and call wire_tag_end(), which
 * inserts its size. The value must not have a splice. */
size_t wire_tag_begin(struct wire_writer *w, uint32_t id);
void wire_tag_end(struct wire_writer *w, size_t begin);
