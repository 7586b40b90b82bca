/*
 * Reads a record in Avro's binary encoding. One walk checks it and, if asked, writes JSON. It is
 * compiled twice, so that validation, which runs for every produced record, pays for no output.
 */
#include <endian.h>

#include "proto/base/utf8.h"
#include "proto/base/vec.h"
#include "proto/formats/avro/avro.h"

#define INLINE static inline __attribute__((always_inline))

struct decoder {
    const uint8_t *at, *end;
    size_t steps_left;
    size_t trial_steps; /* of finding out which branches need their name */
    int depth;
    const struct avro_path *path;
    struct buffer *why;
};

#define REFUSE(d, ...) (avro_refuse((d)->why, (d)->path, __VA_ARGS__), false)

static bool nested_check(struct decoder *d, const struct avro_type *t);
static bool nested_write(struct decoder *d, const struct avro_type *t, struct buffer *json);
static bool union_write(struct decoder *d, const struct avro_type *t, struct buffer *json);

INLINE bool take_long(struct decoder *d, int64_t *out)
{
    uint64_t value = 0;
    const uint8_t *at = d->at;
    for (int shift = 0;; shift += 7) {
        if (at == d->end)
            return REFUSE(d, "the record ends too early");
        uint64_t byte = *at++;
        if (shift == 63 && byte > 1)
            return REFUSE(d, "a number has more than 64 bits");
        value |= (byte & 0x7f) << shift;
        if (byte < 0x80)
            break;
    }
    d->at = at;
    *out = (int64_t)((value >> 1) ^ -(value & 1));
    return true;
}

INLINE bool take(struct decoder *d, int64_t size, struct slice *out)
{
    if ((uint64_t)size > (uint64_t)(d->end - d->at))
        return REFUSE(d, size < 0 ? "a length is negative" : "the record ends too early");
    *out = slice_of(d->at, (size_t)size);
    d->at += size;
    return true;
}

INLINE bool take_bytes(struct decoder *d, struct slice *out)
{
    int64_t size;
    return take_long(d, &size) && take(d, size, out);
}

INLINE bool take_string(struct decoder *d, struct slice *out)
{
    return take_bytes(d, out) && (utf8_is_valid(*out) || REFUSE(d, "a string is not UTF-8"));
}

INLINE const struct avro_member *take_member(struct decoder *d, const struct avro_type *t)
{
    int64_t index;
    if (!take_long(d, &index))
        return nullptr;
    if ((uint64_t)index < t->count)
        return &t->members[index];
    avro_refuse(d->why, d->path, "there is no index %lld in the ", (long long)index);
    avro_describe(d->why, t);
    return nullptr;
}

INLINE bool take_steps(struct decoder *d, uint64_t count)
{
    if (count > d->steps_left)
        return REFUSE(d, "the record has too many values for its size");
    d->steps_left -= count;
    return true;
}

INLINE bool has_room(struct decoder *d, const struct buffer *json, size_t more)
{
    return json == nullptr || json->size + more <= SCHEMA_OUTPUT_MAX ||
           REFUSE(d, "the record has more than %d bytes as JSON", SCHEMA_OUTPUT_MAX);
}

static void real_write(struct slice bytes, struct buffer *json)
{
    union {
        uint64_t bits;
        uint32_t half;
        double wide;
        float narrow;
    } value = {0};
    memcpy(&value, bytes.data, bytes.size);
    if (bytes.size == sizeof(float)) {
        value.half = le32toh(value.half);
        json_float(json, value.narrow);
    } else {
        value.bits = le64toh(value.bits);
        json_double(json, value.wide);
    }
}

/* Writes a value that has been taken as bytes. */
static bool taken_write(struct decoder *d, const struct avro_type *t, struct slice bytes,
                        struct buffer *json)
{
    if (!has_room(d, json, bytes.size))
        return false;
    if (t->kind == AVRO_STRING)
        json_text(json, bytes);
    else if (t->kind == AVRO_BOOLEAN)
        json_bool(json, bytes.data[0]);
    else if (t->kind == AVRO_FLOAT || t->kind == AVRO_DOUBLE)
        real_write(bytes, json);
    else if (t->kind == AVRO_BYTES || t->kind == AVRO_FIXED)
        avro_bytes_write(t, bytes, json);
    else
        json_raw(json, bytes);
    return true;
}

INLINE bool whole_walk(struct decoder *d, const struct avro_type *t, struct buffer *json)
{
    int64_t value;
    if (!take_long(d, &value))
        return false;
    if (t->kind == AVRO_INT && value != (int32_t)value)
        return REFUSE(d, "%lld does not fit an int", (long long)value);
    if (json != nullptr && (t->logical == nullptr || !avro_time_write(t, value, json)))
        json_number(json, value);
    return true;
}

INLINE bool value_walk(struct decoder *d, const struct avro_type *t, struct buffer *json)
{
    const struct avro_member *m;
    struct slice bytes = SLICE("null");
    bool good = true;
    if (t->kind == AVRO_UNION) {
        if (json != nullptr)
            return union_write(d, t, json);
        if ((m = take_member(d, t)) == nullptr)
            return false;
        t = m->type;
    }
    switch (t->kind) {
    case AVRO_NULL:
        break;
    case AVRO_BOOLEAN:
        good = take(d, 1, &bytes) && (bytes.data[0] <= 1 || REFUSE(d, "a boolean is not 0 or 1"));
        break;
    case AVRO_INT:
    case AVRO_LONG:
        return whole_walk(d, t, json);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        good = take(d, t->kind == AVRO_FLOAT ? 4 : 8, &bytes);
        break;
    case AVRO_BYTES:
        good = take_bytes(d, &bytes);
        break;
    case AVRO_STRING:
        good = take_string(d, &bytes);
        break;
    case AVRO_FIXED:
        good = take(d, (int64_t)t->count, &bytes);
        break;
    case AVRO_ENUM:
        if ((m = take_member(d, t)) == nullptr)
            return false;
        bytes = m->quoted;
        break;
    default:
        return json != nullptr ? nested_write(d, t, json) : nested_check(d, t);
    }
    return good && (json == nullptr || taken_write(d, t, bytes, json));
}

INLINE bool fields_walk(struct decoder *d, const struct avro_type *t, struct avro_path *path,
                        struct buffer *json)
{
    FOR_EACH (m, t->members, t->count) {
        path->name = m->name;
        if (json != nullptr)
            buffer_append_slice(json, m->quoted);
        if (!value_walk(d, m->type, json) || !has_room(d, json, 0))
            return false;
    }
    return true;
}

INLINE bool item_walk(struct decoder *d, const struct avro_type *t, struct avro_path *path,
                      struct buffer *json)
{
    struct slice key = SLICE_NULL;
    if (t->kind == AVRO_MAP) {
        if (!take_string(d, &key) || !has_room(d, json, key.size))
            return false;
        if (json != nullptr)
            json_key_slice(json, key);
    }
    path->name = key;
    bool good = value_walk(d, t->items, json) && has_room(d, json, 0);
    path->name = SLICE_NULL;
    path->index++;
    return good;
}

/* A block with a negative count also has its size, by which readers skip it. */
INLINE bool blocks_walk(struct decoder *d, const struct avro_type *t, struct avro_path *path,
                        struct buffer *json)
{
    for (int64_t count, size = 0; take_long(d, &count);) {
        uint64_t left = count < 0 ? -(uint64_t)count : (uint64_t)count;
        if (count == 0)
            return true;
        if ((count < 0 && !take_long(d, &size)) || !take_steps(d, left))
            return false;
        const uint8_t *start = d->at;
        for (; left > 0; left--)
            if (!item_walk(d, t, path, json))
                return false;
        if (count < 0 && d->at - start != size)
            return REFUSE(d, "a block does not have the size that it declares");
    }
    return false;
}

INLINE bool nested_walk(struct decoder *d, const struct avro_type *t, struct buffer *json)
{
    struct avro_path path = {.parent = d->path};
    if (++d->depth > SCHEMA_DEPTH_MAX)
        return avro_refuse(d->why, nullptr, "the record is nested deeper than %d levels",
                           SCHEMA_DEPTH_MAX);
    if (!take_steps(d, t->count))
        return false;
    d->path = &path;
    bool good =
        t->kind == AVRO_RECORD ? fields_walk(d, t, &path, json) : blocks_walk(d, t, &path, json);
    d->path = path.parent;
    d->depth--;
    return good;
}

static bool nested_check(struct decoder *d, const struct avro_type *t)
{
    return nested_walk(d, t, nullptr);
}

static bool nested_write(struct decoder *d, const struct avro_type *t, struct buffer *json)
{
    json_open(json, t->kind == AVRO_ARRAY ? '[' : '{');
    bool good = nested_walk(d, t, json);
    json_close(json, t->kind == AVRO_ARRAY ? ']' : '}');
    return good;
}

/* Turns the value that begins at `start` into {"name":value}. */
static void wrap(struct buffer *json, size_t start, struct slice name)
{
    struct buffer head = {0};
    json_open(&head, '{');
    json_key_slice(&head, name);
    buffer_reserve(json, head.size);
    memmove(json->data + start + head.size, json->data + start, json->size - start);
    memcpy(json->data + start, head.data, head.size);
    json->size += head.size;
    json_close(json, '}');
    buffer_deinit(&head);
}

/* A value gets the name of its branch only if it would be encoded as another branch without. */
static bool union_write(struct decoder *d, const struct avro_type *t, struct buffer *json)
{
    const struct avro_member *m = take_member(d, t);
    size_t start = json->size;
    if (m == nullptr || !value_walk(d, m->type, json))
        return false;
    start += json->data[start] == ',';
    if (!avro_text_means(t, m, slice_of(json->data + start, json->size - start), &d->trial_steps))
        wrap(json, start, m->name);
    return true;
}

static struct decoder decoder_of(struct slice body, struct buffer *why)
{
    const uint8_t *at = slice_is_null(body) ? (const uint8_t *)"" : body.data;
    return (struct decoder){
        .at = at, .end = at + body.size, .steps_left = SCHEMA_STEPS_MAX(body.size), .why = why};
}

bool avro_decode(const void *parsed, struct schema_record record, struct buffer *json,
                 struct buffer *why)
{
    const struct avro_type *t = parsed;
    struct decoder d = decoder_of(record.body, why);
    if (t->kind == AVRO_BYTES) /* serializers write these without a length */
        return json == nullptr || (taken_write(&d, t, record.body, json) && has_room(&d, json, 0));
    if (!value_walk(&d, t, json) || !has_room(&d, json, 0))
        return false;
    return d.at == d.end || REFUSE(&d, "the schema reads only %td of the %zu bytes",
                                   d.at - record.body.data, record.body.size);
}

const struct avro_type *avro_branch_of(const struct avro_type *t, struct slice body)
{
    if (t->kind != AVRO_UNION)
        return t;
    struct buffer why = {0};
    struct decoder d = decoder_of(body, &why);
    const struct avro_member *m = take_member(&d, t);
    buffer_deinit(&why);
    return m != nullptr ? m->type : t;
}
