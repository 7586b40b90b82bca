/*
 * Record batches of format 2: reading headers, records and control markers in place, and building
 * new batches.
 *
 *   offset  0  base offset     int64     23  last offset delta int32     53  base sequence int32
 *           8  length          int32     27  base timestamp    int64     57  record count  int32
 *          12  leader epoch    int32     35  max timestamp     int64     61  records; a codec
 *          16  magic = 2       int8      43  producer id       int64         compresses them
 *          17  crc             uint32    51  producer epoch    int16         as a whole
 *          21  attributes      int16          (the CRC-32C covers everything from 21 on)
 *
 * Nothing here trusts the bytes. Memory is only allocated for compressed batches and for building.
 */
#pragma once

#include <stdint.h>

#include "proto/base/buffer.h"
#include "proto/base/check.h"
#include "proto/base/slice.h"
#include "proto/codec.h"

constexpr int BATCH_HEADER_SIZE = 61; /* size of the smallest batch */
constexpr int BATCH_OVERHEAD = 12; /* base offset and length; the batch's size is this + length */
constexpr int BATCH_MAGIC = 2;
constexpr int BATCH_NO_TIMESTAMP = -1;
constexpr int BATCH_NO_PRODUCER = -1;
constexpr int BATCH_NO_SEQUENCE = -1;
constexpr int BATCH_CODEC_MASK = 0x07;
constexpr int BATCH_LOG_APPEND = 0x08;
constexpr int BATCH_TRANSACTIONAL = 0x10;
constexpr int BATCH_CONTROL = 0x20;
constexpr int BATCH_HORIZON = 0x40; /* the base timestamp is the delete horizon */

struct batch_header {
    int64_t base_offset;
    int64_t base_timestamp;
    int64_t max_timestamp;
    int64_t producer_id;
    int32_t length; /* bytes after the length field */
    int32_t leader_epoch;
    int32_t last_offset_delta;
    int32_t base_sequence;
    int32_t records_count;
    uint32_t crc;
    int16_t attributes;
    int16_t producer_epoch;
    int8_t magic;
};

/* Decodes the header at the start of `bytes`. The rest of the batch need not be there. -EBADMSG if
 * `bytes` is too short, the magic is another one, or the length is shorter than a header. */
[[nodiscard]] int batch_header_decode(struct slice bytes, struct batch_header *out);

static inline int64_t batch_size(const struct batch_header *h)
{
    return (int64_t)BATCH_OVERHEAD + h->length;
}

static inline int64_t batch_last_offset(const struct batch_header *h)
{
    return h->base_offset + h->last_offset_delta;
}

static inline int64_t batch_next_offset(const struct batch_header *h)
{
    return batch_last_offset(h) + 1;
}

/* Returns 0 to 7: an enum codec, or an unknown one. */
static inline int batch_codec(const struct batch_header *h)
{
    return h->attributes & BATCH_CODEC_MASK;
}

static inline bool batch_is_log_append_time(const struct batch_header *h)
{
    return h->attributes & BATCH_LOG_APPEND;
}

static inline bool batch_is_transactional(const struct batch_header *h)
{
    return h->attributes & BATCH_TRANSACTIONAL;
}

static inline bool batch_is_control(const struct batch_header *h)
{
    return h->attributes & BATCH_CONTROL;
}

static inline bool batch_has_delete_horizon(const struct batch_header *h)
{
    return h->attributes & BATCH_HORIZON;
}

static inline bool batch_has_producer(const struct batch_header *h)
{
    return h->producer_id >= 0;
}

/* Returns the sequence number of the last record; 0 follows 2147483647. */
int32_t batch_last_sequence(const struct batch_header *h);

/* Whether the checksum is right. `batch` is exactly one whole batch. */
bool batch_crc_matches(struct slice batch);

/* These functions set what the leader decides, in one whole batch. The checksum does not cover the
 * offset and the leader epoch. The other two functions change the attributes and the largest
 * timestamp, and compute the checksum again. */
void batch_set_offset_and_epoch(uint8_t *batch, int64_t base_offset, int32_t leader_epoch);
void batch_set_log_append_time(uint8_t *batch, int64_t ms);
void batch_set_max_timestamp(uint8_t *batch, int64_t ms);

/* Takes the first whole batch off *rest, and does not check its checksum. Returns 1 and sets
 * `batch` and `h`; 0 if there is no whole batch left (*rest is then empty or an incomplete batch);
 * -EBADMSG if *rest does not begin with a batch. */
[[nodiscard]] int batch_next(struct slice *rest, struct slice *batch, struct batch_header *h);

/* One record. key, value and headers point into the batch's body. */
struct record {
    int64_t timestamp_delta;
    int32_t offset_delta;
    int32_t headers_count;
    struct slice key;     /* data == NULL: null */
    struct slice value;   /* data == NULL: null */
    struct slice headers; /* { key size, key, value size, value }*, all sizes are checked */
    size_t size;          /* without the record's own length field */
};

struct record_iter {
    const uint8_t *at;
    const uint8_t *end;
};

/* Finds the records of a batch. An uncompressed body is returned in place. A compressed one is
 * decompressed into `scratch`, which is cleared first; the body is valid until `scratch` changes.
 * 0, -EBADMSG, -E2BIG (more than limit_bytes) or -ENOTSUP (unknown codec). */
[[nodiscard]] int batch_body(struct slice batch, const struct batch_header *h, size_t limit_bytes,
                             struct buffer *scratch, struct slice *body);
/* The same for a batch of a log, on threads of which there are many. Such work cannot be refused,
 * so it waits: only one thread of the process has a body above CODEC_FREE_BYTES at a time. Its turn
 * lasts until batch_turn_end(), or its next call. Meanwhile it must wait for nothing. */
[[nodiscard]] int batch_body_in_turn(struct slice batch, const struct batch_header *h,
                                     size_t limit_bytes, struct buffer *scratch,
                                     struct slice *body);
void batch_turn_end(struct buffer *scratch); /* a small `scratch` keeps its memory */

static inline struct record_iter record_iter(struct slice body)
{
    return (struct record_iter){body.data, body.data + body.size};
}

/* Returns 1 and the next record, 0 at the end, or -EBADMSG if a record is broken. */
[[nodiscard]] int record_next(struct record_iter *it, struct record *out);

/* Takes one header off record.headers. Returns 1, 0 at the end, or -EBADMSG. */
[[nodiscard]] int record_header_next(struct slice *headers, struct slice *key, struct slice *value);

static inline int64_t record_timestamp(const struct batch_header *h, const struct record *r)
{
    if (batch_is_log_append_time(h))
        return h->max_timestamp;
    return (int64_t)((uint64_t)h->base_timestamp + (uint64_t)r->timestamp_delta);
}

enum control_type { CONTROL_ABORT = 0, CONTROL_COMMIT = 1 };

struct control_record {
    int16_t type; /* enum control_type; other types belong to later versions and are ignored */
    int32_t coordinator_epoch;
};

/* Reads the marker of a control batch. 0 or -EBADMSG. */
[[nodiscard]] int batch_control_decode(struct slice batch, struct control_record *out);

/*
 * Builds one batch. The defaults after batch_builder_init() are: no producer, offset 0, leader
 * epoch -1. Change the header's producer fields, offsets and attributes (except the codec) if these
 * do not fit. With BATCH_HORIZON in the attributes, set the base timestamp as well. The next
 * record's offset delta is last_offset_delta + 1.
 */
struct batch_builder {
    struct batch_header header;
    struct buffer body;
};

void batch_builder_init(struct batch_builder *b);
void batch_builder_deinit(struct batch_builder *b);
/* `key` and `value` may be SLICE_NULL. `headers` is encoded as in record.headers. */
void batch_builder_append(struct batch_builder *b, int64_t timestamp, struct slice key,
                          struct slice value, struct slice headers, int32_t headers_count);
/* Appends the finished batch to `out`. 0, or -ENOTSUP or -ENOMEM from the codec. */
[[nodiscard]] int batch_builder_finish(struct batch_builder *b, int codec, int level,
                                       struct buffer *out);

/* Appends the marker that ends a transaction of (producer_id, producer_epoch) to `out`. */
void batch_build_control(struct buffer *out, int64_t producer_id, int16_t producer_epoch,
                         const struct control_record *marker, int64_t timestamp);

/* The same for a marker that names the start of its transaction. That is the batch's base
 * timestamp, while the record has its usual time. So clients see no difference. -1: it names
 * none. */
void batch_build_named_control(struct buffer *out, int64_t producer_id, int16_t producer_epoch,
                               const struct control_record *marker, int64_t timestamp,
                               int64_t txn_start_ms);

/* Returns -1 if the marker does not name it, or if compaction has replaced it by the horizon. */
static inline int64_t batch_txn_start_ms(const struct batch_header *h)
{
    bool named = !batch_has_delete_horizon(h) && h->base_timestamp != h->max_timestamp;
    return named ? h->base_timestamp : -1;
}
