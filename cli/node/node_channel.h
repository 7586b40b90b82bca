/* A connection to a node, with the rights that its own configuration gives. */
#pragma once

#include "broker/core/config/config.h"
#include "cli/client/channel.h"

/* Returns the inter-broker listener. If that or the CONTROLLER listener uses TLS, or if there are
 * ACLs, it is the CONTROLLER listener, where a node also speaks Kafka's protocol. */
const struct listener_address *node_channel_listener(const struct config *c);
const char *node_channel_host(const struct listener_address *a);
/* As channel_open(). -ENOKEY: the node's certificate cannot be loaded, which is logged. */
[[nodiscard]] int node_channel_open(const struct config *c, const struct listener_address *a,
                                    int64_t connect_ms, struct channel **out, struct buffer *why);
