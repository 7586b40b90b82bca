/*
 * Messages of the formats 0 and 1, which Kafka wrote before 0.11 or with message.format.version.
 *
 *   offset int64, size int32, CRC-32, magic int8, attributes int8, timestamp int64 (format 1 only),
 *   key, value. The value of a compressed message has further messages.
 *
 * Each message becomes one batch of format 2, so the result does not depend on where a Fetch began.
 * Records keep their offsets and timestamps. The batches have no leader epoch and no producer.
 */
#pragma once

#include "proto/records.h"

/* Whether the records of a Fetch have such a message, or the beginning of one. */
bool records_have_old(struct slice records);
/* Appends the records to `out`, in format 2. With `compresses`, a batch has its message's codec.
 * It leaves out an incomplete end, and the rest after a few megabytes. A damaged message ends the
 * result, and is appended as it is. */
void records_convert(struct slice records, bool compresses, struct buffer *out);
