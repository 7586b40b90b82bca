/* One round of a search in the partitions that this broker leads. It reads from the disk. */
#pragma once

#include "broker/features/schema_client/client.h"
#include "proto/messages.h"
#include "replication/replicas/replicas.h"

/* The answer is in the arena. Its hits have at most bytes_max bytes, unless there is only one.
 * `topic` is as for sr_decode(). */
void search_run(struct replicas *replicas, struct sr_client registry, struct slice topic,
                const struct search_records_request *in, int64_t bytes_max, struct arena *arena,
                struct search_records_response *out);
