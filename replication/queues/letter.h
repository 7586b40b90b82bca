/* Dead letters in Kafka's format (KIP-1191). */
#pragma once

#include "proto/records.h"
#include "replication/queues/share_update.h"

/* What the letters of one batch have in common. */
struct letter_terms {
    struct slice group;
    struct slice topic; /* this and the next two: where the records are */
    struct uuid topic_id;
    int32_t partition;
    bool copy;         /* key, value and headers of the record */
    int32_t bytes_max; /* of the batch */
    int8_t codec;      /* compression.type of the letters' topic */
    int64_t now_ms;
};

/* Adds the letter for `offset`, which lies in `range`. `record` is NULL if it is not copied, or if
 * the log has it no longer. Returns false, and adds nothing, if the batch would be too large. The
 * first letter is always added. */
bool letter_add(struct batch_builder *batch, const struct letter_terms *terms,
                const struct share_range *range, int64_t offset, const struct record *record);

/* Encodes the batch. If it is too large, it is compressed. Returns false if it is still too large.
 * `out` has its smallest form then. */
bool letters_finish(struct batch_builder *batch, const struct letter_terms *terms,
                    struct buffer *out);
