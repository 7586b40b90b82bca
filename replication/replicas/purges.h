/* purges_follow() of partition_purges.h for a replica. These take the replica's lock. */
#pragma once

#include "replication/replicas/replicas.h"

/* Whether the records of this answer may cut the log, or begin a new copy of it. Only such an
 * answer, or one for which partition_fetched_cuts() is true, needs replica_follow_purges(). */
bool replica_may_be_cut(struct replica *r, const struct fetched *answer, struct log_purges purges);
/* What is needed of such records: the batches that the log has already, and at least one. */
struct slice replica_records_to_cut(struct replica *r, struct slice records);
/* Call it before replica_fetched(). Drop the answer after an error, or if *emptied is set. */
enum error_code replica_follow_purges(struct replica *r, const struct fetched *answer,
                                      struct log_purges purges, bool *emptied);
