/* See aliases.h. */
#include "proto/client/aliases.h"

#include "proto/base/slice.h"
#include "proto/base/vec.h"

/* librdkafka's names, and Java's. */
static const char *const ALIASES[][2] = {
    {"metadata.broker.list", "bootstrap.servers"},
    {"sasl.mechanisms", "sasl.mechanism"},
    {"ssl.ca.location", "ssl.truststore.location"},
    {"ssl.ca.pem", "ssl.truststore.certificates"},
    {"ssl.certificate.location", "ssl.keystore.location"},
    {"ssl.certificate.pem", "ssl.keystore.certificate.chain"},
    {"ssl.key.pem", "ssl.keystore.key"},
    {"compression.codec", "compression.type"},
    {"request.required.acks", "acks"},
    {"message.timeout.ms", "delivery.timeout.ms"},
    {"queue.buffering.max.ms", "linger.ms"},
};

const char *aliases_java_name(const char *key)
{
    FOR_EACH (alias, ALIASES, ARRAY_COUNT(ALIASES))
        if (strcmp(key, (*alias)[0]) == 0)
            return (*alias)[1];
    return key;
}
