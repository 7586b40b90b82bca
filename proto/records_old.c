/* See records_old.h. */
#include "proto/records_old.h"

#include <errno.h>
#include <zlib.h>

#include "proto/wire.h"

constexpr int MAGIC_POSITION = 16;
constexpr int INNER_BYTES_MAX = 256 << 20; /* of one compressed message */
constexpr int WORK_BYTES_MAX = 4 << 20;    /* a network thread converts */
constexpr int FASTEST_LEVEL = 1;

struct message {
    int64_t offset, timestamp;
    int8_t magic, attributes;
    struct slice key, value;
};

/* Takes a whole message or batch. One with an impossible size is all the rest. */
static bool entry_next(struct slice *rest, struct slice *entry)
{
    if (rest->size <= MAGIC_POSITION)
        return false;
    int64_t size = BATCH_OVERHEAD + (int64_t)(int32_t)wire_load(rest->data + 8, 4);
    if (size > (int64_t)rest->size)
        return false;
    *entry = slice_of(rest->data, size > MAGIC_POSITION ? (size_t)size : rest->size);
    *rest = slice_of(rest->data + entry->size, rest->size - entry->size);
    return true;
}

static bool is_old(struct slice entry)
{
    return entry.size > MAGIC_POSITION && entry.data[MAGIC_POSITION] < BATCH_MAGIC;
}

bool records_have_old(struct slice records)
{
    for (struct slice entry; !is_old(records);)
        if (!entry_next(&records, &entry))
            return false;
    return true;
}

static bool message_decode(struct slice entry, struct message *m)
{
    struct wire_reader r;
    wire_reader_init(&r, entry, nullptr);
    m->offset = wire_get_i64(&r);
    (void)wire_get_i32(&r);
    uint32_t crc = (uint32_t)wire_get_i32(&r);
    m->magic = wire_get_i8(&r);
    m->attributes = wire_get_i8(&r);
    m->timestamp = m->magic == 1 ? wire_get_i64(&r) : BATCH_NO_TIMESTAMP;
    m->key = wire_get_bytes(&r, false, true);
    m->value = wire_get_bytes(&r, false, true);
    return r.err == 0 && wire_remaining(&r) == 0 && m->offset >= 0 && m->offset < INT64_MAX / 2 &&
           crc == crc32_z(0, entry.data + MAGIC_POSITION, entry.size - MAGIC_POSITION);
}

/* Format 0 has a wrong checksum in the header of an LZ4 frame (KIP-57). It is one byte, which the
 * library checks first but does not compute for a caller. So each value is tried. */
static int unpack(const struct message *m, struct buffer *out)
{
    int codec = m->attributes & BATCH_CODEC_MASK, err = -EBADMSG;
    if (m->magic > 0 || codec != CODEC_LZ4 || m->value.size < 15)
        return codec_decompress(codec, m->value, out, INNER_BYTES_MAX);
    struct buffer frame = {0};
    buffer_append_slice(&frame, m->value);
    bool has_size = (frame.data[4] & 0x08) != 0;
    for (int checksum = 0; checksum <= UINT8_MAX && err == -EBADMSG; checksum++) {
        frame.data[has_size ? 14 : 6] = (uint8_t)checksum;
        err = codec_decompress(codec, buffer_slice(&frame), out, INNER_BYTES_MAX);
    }
    buffer_deinit(&frame);
    return err;
}

/* Inner offsets are absolute in format 0 and relative in format 1, and compaction leaves gaps. In
 * both, the outer message has the offset of the last one. */
static bool batch_fill(struct batch_builder *b, const struct message *outer, struct slice inner)
{
    bool stamped = outer->magic == 1 && (outer->attributes & BATCH_LOG_APPEND) != 0;
    int64_t first = -1;
    struct message m;
    for (struct slice entry; entry_next(&inner, &entry);) {
        if (!message_decode(entry, &m) || m.magic != outer->magic ||
            (m.attributes & BATCH_CODEC_MASK) != CODEC_NONE)
            return false;
        first = first < 0 ? m.offset : first;
        if (m.offset - first <= b->header.last_offset_delta || m.offset - first >= INT32_MAX)
            return false;
        b->header.last_offset_delta = (int32_t)(m.offset - first) - 1;
        batch_builder_append(b, stamped ? outer->timestamp : m.timestamp, m.key, m.value,
                             SLICE_NULL, 0);
    }
    b->header.attributes = stamped ? BATCH_LOG_APPEND : 0;
    b->header.base_offset = outer->magic == 0 ? first : outer->offset - b->header.last_offset_delta;
    return inner.size == 0 && first >= 0 && b->header.base_offset >= 0;
}

static bool message_convert(struct slice entry, bool compresses, size_t *work_bytes,
                            struct buffer *out)
{
    struct buffer inner = {0};
    struct batch_builder b;
    struct message m;
    if (!message_decode(entry, &m))
        return false;
    int codec = m.attributes & BATCH_CODEC_MASK;
    batch_builder_init(&b);
    bool good = (codec == CODEC_NONE || (m.value.size > 0 && unpack(&m, &inner) == 0)) &&
                batch_fill(&b, &m, codec == CODEC_NONE ? entry : buffer_slice(&inner)) &&
                batch_builder_finish(&b, compresses ? codec : CODEC_NONE, FASTEST_LEVEL, out) == 0;
    *work_bytes += inner.size;
    batch_builder_deinit(&b);
    buffer_deinit(&inner);
    return good;
}

void records_convert(struct slice records, bool compresses, struct buffer *out)
{
    size_t work_bytes = 0;
    bool good = true;
    for (struct slice entry; good && work_bytes < WORK_BYTES_MAX && entry_next(&records, &entry);) {
        good = !is_old(entry) || message_convert(entry, compresses, &work_bytes, out);
        if (!is_old(entry) || !good)
            buffer_append_slice(out, entry);
    }
}
