/* Calls the right codec, and limits the output of all of them. */
#include "proto/codec.h"

#include <errno.h>

constexpr size_t ROOM_MIN = 64 << 10; /* LZ4 then needs no buffer of its own for a block */

static const char *const names[] = {"uncompressed", "gzip", "snappy", "lz4", "zstd"};

const char *codec_name(int codec)
{
    if (codec == CODEC_PRODUCER)
        return "producer";
    return codec >= 0 && codec < (int)ARRAY_COUNT(names) ? names[codec] : nullptr;
}

int codec_pay(struct codec_bill *bill, size_t bytes)
{
    if (bill == nullptr || bytes <= MAX(bill->charge.amount, CODEC_FREE_BYTES))
        return 0;
    if (bytes > bill->bytes_max)
        return -E2BIG;
    return charge_set(&bill->charge, bill->payer, bytes) ? 0 : -ENOBUFS;
}

/* It depends on the stream and the settings only, so a batch that is sent again fares the same. */
static size_t limit_of(const struct codec_output *out)
{
    if (out->bill == nullptr)
        return out->limit_bytes;
    size_t most = out->bill->bytes_max;
    return MIN(out->limit_bytes, most - MIN(out->window_bytes, most - most / 2) - 1);
}

int codec_room(struct codec_output *out, size_t wanted, size_t *room)
{
    struct buffer *b = out->bytes;
    size_t used = b->size - out->start, limit = limit_of(out);
    *room = 0;
    if (used > limit)
        return -E2BIG;
    size_t spare = b->capacity - b->size;
    size_t step = spare > 0 ? MIN(spare, MAX(used, CODEC_FREE_BYTES / 2)) : MAX(used, ROOM_MIN);
    step = MIN(MAX(step, wanted), limit + 1 - used);
    int err = codec_pay(out->bill, used + step + MIN(out->window_bytes, used + step));
    if (err == 0) {
        buffer_reserve(b, step);
        *room = step;
    }
    return err;
}

int codec_decompress_paid(int codec, struct slice in, struct buffer *out, size_t limit_bytes,
                          struct codec_bill *bill)
{
    struct codec_output to = {out, out->size, MIN(limit_bytes, SIZE_MAX / 2), .bill = bill};
    int err = -ENOTSUP;
    switch (codec) {
    case CODEC_NONE:
        err = in.size > limit_bytes ? -E2BIG : codec_pay(bill, in.size);
        if (err == 0)
            buffer_append_slice(out, in);
        break;
    case CODEC_GZIP:
        err = gzip_decompress(in, &to);
        break;
    case CODEC_SNAPPY:
        err = snappy_decompress(in, &to);
        break;
    case CODEC_LZ4:
        err = lz4_decompress(in, &to);
        break;
    case CODEC_ZSTD:
        err = zstd_decompress(in, &to);
        break;
    }
    if (err == 0 && out->size - to.start > limit_of(&to))
        err = -E2BIG;
    if (err != 0)
        out->size = to.start;
    return err;
}

int codec_decompress(int codec, struct slice in, struct buffer *out, size_t limit_bytes)
{
    return codec_decompress_paid(codec, in, out, limit_bytes, nullptr);
}

bool codec_java_reads(int codec, struct slice in)
{
    if (codec == CODEC_SNAPPY)
        return snappy_java_reads(in);
    return codec != CODEC_LZ4 || lz4_java_reads(in);
}

int codec_compress(int codec, int level, struct slice in, struct buffer *out)
{
    switch (codec) {
    case CODEC_NONE:
        buffer_append_slice(out, in);
        return 0;
    case CODEC_GZIP:
        return gzip_compress(level, in, out);
    case CODEC_SNAPPY:
        return snappy_compress_xerial(in, out);
    case CODEC_LZ4:
        return lz4_compress(level, in, out);
    case CODEC_ZSTD:
        return zstd_compress(level, in, out);
    default:
        return -ENOTSUP;
    }
}
