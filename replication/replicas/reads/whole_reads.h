/* Reads batches into memory, for the broker's own use. It waits for the disk and the store. */
#pragma once

#include "replication/replicas/reads/reads.h"

/* Like replica_read(). `out` is cleared, and gets whole batches with good checksums. It stays empty
 * if there is no batch at or after the offset.
 *   ERR_CORRUPT_MESSAGE  the first batch is damaged */
enum error_code replica_read_whole(struct replica *r, const struct replica_read *in,
                                   struct buffer *out);
