/* Addresses as people write them: [NAME://]HOST:PORT. An IPv6 host may stand in brackets. */
#pragma once

#include "proto/base/check.h"
#include "proto/base/slice.h"

constexpr int ADDRESS_NEEDS_PORT = -1;
constexpr int ADDRESS_KAFKA_PORT = 9092;

struct address {
    char name[64];  /* of a listener or a protocol; may be "" */
    char host[256]; /* without brackets; may be "" */
    int32_t port;
};

/* With a default port, all colons of an IPv6 address without brackets belong to the host. With
 * ADDRESS_NEEDS_PORT, the last one stands before the port. */
[[nodiscard]] bool address_parse(struct slice text, int32_t default_port, struct address *out);
/* The same for an address to connect to. Its port is not 0, and an empty host is localhost. */
[[nodiscard]] bool address_of_broker(struct slice text, int32_t default_port, struct address *out);
/* For the address of a node, which always has its port. */
[[nodiscard]] bool address_split(const char *text, struct address *out);
/* Writes HOST:PORT, an IPv6 host in brackets. */
void address_join(const char *host, int32_t port, char *out, size_t size);
/* Like names_next(), for a client's brokers. As in librdkafka, a blank may stand for a comma. */
bool address_next(struct slice *rest, struct slice *entry);
/* Java ignores the name. But nobody who writes SSL there means to go without it. */
bool address_asks_for_tls(const struct address *a);
