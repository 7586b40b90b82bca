/*
 * Checks what a producer sends: the records of one partition in a Produce request.
 *
 * The errors are those of Apache Kafka 4.4, with two exceptions. Kafka answers an unknown codec,
 * and records that cannot be decompressed, with UNKNOWN_SERVER_ERROR by accident. Here the errors
 * are UNSUPPORTED_COMPRESSION_TYPE and INVALID_RECORD.
 *
 * An uncompressed batch is read once for its checksum, and once for the headers of its records.
 * Keys and values are read only by the rules' judge.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/errors.h"
#include "proto/records.h"

constexpr int RECORD_ERRORS_MAX = 1000; /* only the first ones are reported */

struct validate_rules {
    int64_t timestamp_before_max_ms;        /* message.timestamp.before.max.ms */
    int64_t timestamp_after_max_ms;         /* message.timestamp.after.max.ms */
    size_t decompressed_batch_bytes_max;    /* of a whole batch, and so of the memory for it */
    int32_t decompressed_message_bytes_max; /* max.decompressed.message.bytes: of one record */
    int32_t message_bytes_max;              /* max.message.bytes: of the batch as it was sent */
    int16_t produce_version;                /* version of the request; zstd needs 7 */
    int8_t codec;                           /* compression.type; CODEC_PRODUCER: as it was sent */
    bool compacted;                         /* cleanup.policy has compact: keys are required */
    bool log_append_time;                   /* message.timestamp.type */
    int level;                              /* compression.<codec>.level */
    /* One more check of each record, or NULL. It returns the reason for a refusal, or null. */
    struct slice (*judge)(void *arg, const struct record *r);
    void *judge_arg;
    struct codec_bill *bill; /* for `scratch` and `rebuilt`; NULL: the node made the batch */
};

/* Sets Kafka's defaults, for the newest version of the request. */
void validate_rules_init(struct validate_rules *rules);

struct record_error {
    int32_t batch_index; /* index of the record in the batch */
    struct slice message;
};

struct validated {
    struct slice batch;          /* an incomplete batch after it is ignored, as in Kafka */
    struct batch_header header;  /* as it was sent; after validated_finish(), as in the log */
    int64_t max_timestamp;       /* as it will be in the log; BATCH_NO_TIMESTAMP: none */
    int32_t max_timestamp_delta; /* offset delta of the first record with it */
    bool rebuild;                /* the batch needs another codec, or its offset deltas have gaps */
    bool stamp;                  /* the timestamps in the header must be changed */

    /* set on errors only */
    struct slice error_message; /* for people; a literal or in the arena; may be null */
    struct record_error *record_errors;
    int32_t record_errors_count;
};

/* Checks `records`. A compressed batch is decompressed into `scratch`, which can be reused from
 * call to call. Error texts are in the arena.
 *   ERR_NOT_LEADER_OR_FOLLOWER   the bill's payer has no memory now; producers send it again */
enum error_code validate_produce(struct slice records, const struct validate_rules *rules,
                                 int64_t now_ms, struct arena *arena, struct buffer *scratch,
                                 struct validated *out);

/* Makes the bytes that go to the log. Usually this is v->batch itself, with changed timestamps. So
 * its memory must be writable: it is the request's buffer. Otherwise a new batch is built into
 * `rebuilt`, which is cleared first. batch_set_offset_and_epoch() sets the offset and the leader
 * epoch later.
 *   ERR_MESSAGE_TOO_LARGE   in the topic's codec, the batch exceeds max.message.bytes */
enum error_code validated_finish(struct validated *v, const struct validate_rules *rules,
                                 int64_t now_ms, struct buffer *scratch, struct buffer *rebuilt,
                                 struct slice *batch);
