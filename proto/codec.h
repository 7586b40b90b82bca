/*
 * The compression codecs of record batches, with their numbers in the batch attributes.
 *
 * Decompression does not trust sizes that a peer names. The output grows with the data, and stops
 * at the limit. So a few bytes that claim to be gigabytes cost nothing. Compression writes what
 * Apache Kafka's Java client can read: gzip members, snappy in xerial chunks, LZ4 frames of
 * independent blocks, zstd frames.
 */
#pragma once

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

#define CODEC_LEVEL_DEFAULT INT32_MIN

/* Returns the codec's name in compression.type ("uncompressed" for CODEC_NONE); NULL if there is no
 * such codec. */
const char *codec_name(int codec);

/* Decompresses `in` and appends it to `out`, at most limit_bytes. After an error `out` is
 * unchanged.
 *   -EBADMSG   `in` is not a complete, valid stream of this codec
 *   -E2BIG     the result would exceed the limit
 *   -ENOTSUP   there is no such codec */
int codec_decompress(int codec, struct slice in, struct buffer *out, size_t limit_bytes) MUST_CHECK;

/* Whether Apache Kafka's Java client can read a stream that codec_decompress() has accepted. One
 * batch that it cannot read stops every Java consumer, so producers are held to this. Logs may have
 * such batches, and those stay readable. */
bool codec_java_reads(int codec, struct slice in);

/* Compresses `in` and appends it to `out`. `level` is on the codec's own scale, and limited to it,
 * or CODEC_LEVEL_DEFAULT. 0, -ENOTSUP if there is no such codec, or -ENOMEM. */
int codec_compress(int codec, int level, struct slice in, struct buffer *out) MUST_CHECK;

/* The codecs, with one file each. They behave as described above, but codec_decompress() restores
 * out->size after an error. */
int gzip_decompress(struct slice in, struct buffer *out, size_t limit_bytes) MUST_CHECK;
int gzip_compress(int level, struct slice in, struct buffer *out) MUST_CHECK;
int snappy_decompress(struct slice in, struct buffer *out, size_t limit_bytes) MUST_CHECK;
bool snappy_java_reads(struct slice in);
int snappy_compress_xerial(struct slice in, struct buffer *out) MUST_CHECK;
int lz4_decompress(struct slice in, struct buffer *out, size_t limit_bytes) MUST_CHECK;
bool lz4_java_reads(struct slice in);
int lz4_compress(int level, struct slice in, struct buffer *out) MUST_CHECK;
int zstd_decompress(struct slice in, struct buffer *out, size_t limit_bytes) MUST_CHECK;
int zstd_compress(int level, struct slice in, struct buffer *out) MUST_CHECK;

/* Makes room for the next piece of output. It doubles the output, but never goes past limit_bytes
 * after `start`. Returns the room in bytes; 0: the limit is reached. */
size_t codec_room(struct buffer *out, size_t start, size_t limit_bytes);
