/*
 * The compression codecs of record batches, with their numbers in the batch attributes.
 *
 * Decompression does not trust sizes that a peer names. The output grows with the data, and stops
 * at the limit. So a few bytes that claim to be gigabytes cost nothing. Compression writes what
 * Apache Kafka's Java client can read: gzip members, snappy in xerial chunks, LZ4 frames of
 * independent blocks, zstd frames.
 */
#pragma once

#include "proto/base/budget.h"
#include "proto/base/buffer.h"
#include "proto/base/check.h"
#include "proto/base/slice.h"

enum codec {
    CODEC_PRODUCER = -1, /* compression.type=producer: keep its codec; never in a batch */
    CODEC_NONE = 0,
    CODEC_GZIP = 1,
    CODEC_SNAPPY = 2,
    CODEC_LZ4 = 3,
    CODEC_ZSTD = 4,
};

constexpr int32_t CODEC_LEVEL_DEFAULT = INT32_MIN;

/* Returns the codec's name in compression.type ("uncompressed" for CODEC_NONE); NULL if there is no
 * such codec. */
const char *codec_name(int codec);

/* Decompresses `in` and appends it to `out`, at most limit_bytes. After an error `out` is
 * unchanged.
 *   -EBADMSG   `in` is not a complete, valid stream of this codec
 *   -E2BIG     the result would exceed the limit
 *   -ENOTSUP   there is no such codec */
[[nodiscard]] int codec_decompress(int codec, struct slice in, struct buffer *out,
                                   size_t limit_bytes);

constexpr size_t CODEC_FREE_BYTES = (size_t)2
                                    << 20; /* so much of it may be taken without a charge */

/* Who pays for the memory that unpacking takes. Its owner ends the charge with the buffers. */
struct codec_bill {
    struct payer payer;
    size_t bytes_max; /* for one batch, with the codec's own memory; CODEC_FREE_BYTES or more */
    struct charge charge;
};

/* Raises the charge to `bytes`, before they are taken. `bill` may be NULL.
 *   -E2BIG     that is more than bytes_max
 *   -ENOBUFS   the payer's share is used up for now */
[[nodiscard]] int codec_pay(struct codec_bill *bill, size_t bytes);
/* Does what codec_decompress() does, and pays as the output grows. */
[[nodiscard]] int codec_decompress_paid(int codec, struct slice in, struct buffer *out,
                                        size_t limit_bytes, struct codec_bill *bill);

/* Whether Apache Kafka's Java client can read a stream that codec_decompress() has accepted. One
 * batch that it cannot read stops every Java consumer, so producers are held to this. Logs may have
 * such batches, and those stay readable. */
bool codec_java_reads(int codec, struct slice in);

/* Compresses `in` and appends it to `out`. `level` is on the codec's own scale, and limited to it,
 * or CODEC_LEVEL_DEFAULT. 0, -ENOTSUP if there is no such codec, or -ENOMEM. */
[[nodiscard]] int codec_compress(int codec, int level, struct slice in, struct buffer *out);

/* Where a codec puts what it decompresses. */
struct codec_output {
    struct buffer *bytes;
    size_t start; /* their size before */
    size_t limit_bytes;
    size_t window_bytes; /* the codec keeps a second copy of so much output */
    struct codec_bill *bill;
};

/* Makes room for the next piece of output, and for `wanted` bytes if the limit allows. The last
 * room ends one byte behind the limit, which tells "too big" from "just fits". Errors are those of
 * codec_pay(). */
[[nodiscard]] int codec_room(struct codec_output *out, size_t wanted, size_t *room);

/* The codecs, with one file each. They behave as described above, but codec_decompress() restores
 * the size after an error, and notices the byte behind the limit. */
[[nodiscard]] int gzip_decompress(struct slice in, struct codec_output *out);
[[nodiscard]] int gzip_compress(int level, struct slice in, struct buffer *out);
[[nodiscard]] int snappy_decompress(struct slice in, struct codec_output *out);
bool snappy_java_reads(struct slice in);
[[nodiscard]] int snappy_compress_xerial(struct slice in, struct buffer *out);
[[nodiscard]] int lz4_decompress(struct slice in, struct codec_output *out);
bool lz4_java_reads(struct slice in);
[[nodiscard]] int lz4_compress(int level, struct slice in, struct buffer *out);
[[nodiscard]] int zstd_decompress(struct slice in, struct codec_output *out);
[[nodiscard]] int zstd_compress(int level, struct slice in, struct buffer *out);
