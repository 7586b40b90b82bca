/* The registry that a node's schema.registry.url names. All users share the node's login there. */
#pragma once

#include "broker/features/schema_client/client.h"

struct sr_external;

/* Like sr_client.ask, for a GET. With `remembers`, an answer may be a minute old. After a failure,
 * requests fail at once for some seconds. */
int sr_external_get(struct sr_external *x, const char *path, bool remembers, struct buffer *answer);
