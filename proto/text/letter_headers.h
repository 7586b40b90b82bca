/* The headers of a dead letter (KIP-1191). Their values are text. */
#pragma once

#include "proto/base/check.h"
#include "proto/base/slice.h"

#define LETTER_TOPIC      "__dlq.errors.topic"
#define LETTER_PARTITION  "__dlq.errors.partition"
#define LETTER_OFFSET     "__dlq.errors.offset"
#define LETTER_GROUP      "__dlq.errors.group"
#define LETTER_DELIVERIES "__dlq.errors.delivery.count"
#define LETTER_MESSAGE    "__dlq.errors.message"
#define LETTER_TOPIC_ID   "__dlq.errors.topic.id" /* Kafka lacks this one and the next */
#define LETTER_NOT_COPIED "__dlq.errors.not.copied"

/* The record that a letter is about. */
struct letter_source {
    struct slice group, topic;
    struct uuid topic_id; /* zero: the letter has none */
    int32_t partition;
    int64_t offset;
    struct slice headers; /* its own, if they were copied */
    int32_t headers_count;
};

/* `headers` is as in struct record. Returns false if they are not those of a dead letter. */
[[nodiscard]] bool letter_source_read(struct slice headers, struct letter_source *out);
/* `topic_id` is that of the topic which has the source's name now. It may be a later one. */
bool letter_source_is_in(const struct letter_source *source, struct uuid topic_id);
