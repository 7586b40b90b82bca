/* purges_follow() of partition_purges.h for a replica. It takes the replica's lock. */
#pragma once

#include "replication/replicas.h"

/* Call it before replica_fetched(). Drop the answer after an error, or if *emptied is set. */
enum error_code replica_follow_purges(struct replica *r, const struct fetched *answer,
                                      struct log_purges purges, bool *emptied) MUST_CHECK;
