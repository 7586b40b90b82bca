/* `millrace backup`: copies a node's metadata and records, also while the node runs. */
#pragma once

#include "broker/core/config/config.h"
#include "proto/messages.h"

/* Sends CopyMetadata to the node that has this configuration. Returns 0, or:
 *   -ENOTCONN   it does not answer, as when it is stopped
 *   -ENOTSUP    it runs an older version
 *   -ETIMEDOUT  it runs, but gave no answer to this request */
typedef int backup_ask(const struct config *c, const struct copy_metadata_request *in,
                       struct arena *arena, struct copy_metadata_response *out);

/* `earlier` is an earlier backup whose unchanged segments are linked, or NULL. Prints what it did,
 * or why it failed. A replica that cannot be read is an error, but the others are still copied. */
[[nodiscard]] int backup_run(const struct config *c, const char *dir, const char *earlier,
                             backup_ask *ask);
