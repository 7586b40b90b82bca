/* See letter.h. */
#include "replication/queues/letter.h"

#include <stdio.h>

#include "proto/text/letter_headers.h"
#include "proto/wire.h"

constexpr int RECORD_BYTES =
    32; /* the most that a record needs beside its key, value and headers */

struct headers {
    struct buffer bytes;
    int32_t count;
};

static void text_put(struct buffer *out, struct slice text)
{
    struct wire_writer w = {.out = out};
    wire_put_uvarint(&w, (uint32_t)text.size << 1); /* zigzag */
    buffer_append_slice(out, text);
}

static void header_add(struct headers *h, const char *name, struct slice value)
{
    text_put(&h->bytes, slice_from_text(name));
    text_put(&h->bytes, value);
    h->count++;
}

static void number_add(struct headers *h, const char *name, int64_t number)
{
    char text[24];
    snprintf(text, sizeof(text), "%lld", (long long)number);
    header_add(h, name, slice_from_text(text));
}

/* The record's own headers come first, because readers take the last one of a name. */
bool letter_add(struct batch_builder *batch, const struct letter_terms *terms,
                const struct share_range *range, int64_t offset, const struct record *record)
{
    struct record copied = record != nullptr ? *record : (struct record){0};
    struct headers h = {.count = copied.headers_count};
    char topic_id[UUID_TEXT_SIZE];
    uuid_to_text(terms->topic_id, topic_id);
    buffer_append_slice(&h.bytes, copied.headers);
    header_add(&h, LETTER_TOPIC, terms->topic);
    header_add(&h, LETTER_TOPIC_ID, slice_from_text(topic_id));
    number_add(&h, LETTER_PARTITION, terms->partition);
    number_add(&h, LETTER_OFFSET, offset);
    header_add(&h, LETTER_GROUP, terms->group);
    number_add(&h, LETTER_DELIVERIES, range->deliveries);
    header_add(&h, LETTER_MESSAGE,
               range->cause == SHARE_CAUSE_REJECTED
                   ? SLICE("Offset rejected by client.")
                   : SLICE("Offset delivery count exceeded the threshold."));
    if (terms->copy && record == nullptr)
        header_add(&h, LETTER_NOT_COPIED, SLICE("The record was deleted."));
    size_t size = BATCH_HEADER_SIZE + batch->body.size + RECORD_BYTES + copied.key.size +
                  copied.value.size + h.bytes.size;
    bool fits = batch->header.records_count == 0 || size <= (size_t)terms->bytes_max;
    if (fits)
        batch_builder_append(batch, terms->now_ms, copied.key, copied.value, buffer_slice(&h.bytes),
                             h.count);
    buffer_deinit(&h.bytes);
    return fits;
}

/* Every client reads gzip. But a topic with a codec of its own would change the size again. */
bool letters_finish(struct batch_builder *batch, const struct letter_terms *terms,
                    struct buffer *out)
{
    bool fits = BATCH_HEADER_SIZE + batch->body.size <= (size_t)terms->bytes_max;
    int codec = terms->codec == CODEC_PRODUCER ? CODEC_GZIP : terms->codec;
    buffer_clear(out);
    int err = batch_builder_finish(batch, fits ? CODEC_NONE : codec, CODEC_LEVEL_DEFAULT, out);
    return err == 0 && out->size <= (size_t)terms->bytes_max;
}
