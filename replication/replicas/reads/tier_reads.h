/* What connects the replicas with the reader of their records in the store. replica_read() and
 * replica_list_offset() use it by themselves. */
#pragma once

#include "replication/replicas/reads/reads.h"

/* Call it before the logs are loaded, and with NULL when nothing reads any more. */
void replicas_set_tier(struct replicas *rs, struct tier_reader *reader);
/* A load from the store has ended: wakes WAIT_TIER_LOAD. Any thread. */
void replicas_tier_loaded(struct replicas *rs, struct uuid topic_id, int32_t index);

/* Like their namesakes in reads.h, but they wait for the store. If that takes too long, the error
 * is ERR_KAFKA_STORAGE_ERROR. Not for network threads. */
enum error_code replica_read_waiting(struct replica *r, const struct replica_read *in,
                                     struct partition_read *out, int32_t *better);
enum error_code replica_list_offset_waiting(struct replica *r, int64_t timestamp,
                                            enum partition_read_upto upto,
                                            struct replica_offset *out);

/* partition_tail(); -1 if this replica does not lead. */
int64_t replica_tail(struct replica *r, struct buffer *producers);
