/* `millrace backup`: copies a node's metadata and records, also while the node runs. */
#pragma once

#include "broker/core/config/config.h"

/* `earlier` is an earlier backup whose unchanged segments are linked, or NULL. Prints what it did,
 * or why it failed. A replica that cannot be read is an error, but the others are still copied. */
int backup_run(const struct config *c, const char *dir, const char *earlier) MUST_CHECK;
