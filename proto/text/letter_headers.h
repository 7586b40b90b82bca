/* The headers of a dead letter (KIP-1191). Their values are text. */
#pragma once

#define LETTER_TOPIC      "__dlq.errors.topic"
#define LETTER_PARTITION  "__dlq.errors.partition"
#define LETTER_OFFSET     "__dlq.errors.offset"
#define LETTER_GROUP      "__dlq.errors.group"
#define LETTER_DELIVERIES "__dlq.errors.delivery.count"
#define LETTER_MESSAGE    "__dlq.errors.message"
#define LETTER_NOT_COPIED "__dlq.errors.not.copied" /* Kafka lacks this one */
