/* `millrace tier verify`: compares the store with a node's metadata. It changes nothing. */
#pragma once

#include "broker/core/config/config.h"

/* With `reads_all`, each object is downloaded and checked. Prints what it finds. -EBADMSG:
 * something is missing or damaged. */
[[nodiscard]] int tier_verify_run(const struct config *c, bool reads_all);
