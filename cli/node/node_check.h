/*
 * Whether a node starts with a configuration, as far as that shows without taking its ports, its
 * data or the other nodes. The functions return 0, or -errno after logging what is wrong.
 */
#pragma once

#include "broker/core/config/config.h"

/* Checks the settings, and completes `c`. A server calls it before anything else. */
[[nodiscard]] int node_check(struct config *c);
/* Opens and closes the parts that check their own settings and read files for that: TLS, logins and
 * the store. It calls what the start calls, so a server need not. `c` has passed node_check(). */
[[nodiscard]] int node_check_parts(const struct config *c);
