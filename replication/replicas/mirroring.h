/* Runs the steps of partition_mirror.h on a replica. Any thread. */
#pragma once

#include "replication/mirror/partition_mirror.h"
#include "replication/replicas/replicas.h"

typedef enum error_code replica_step(void *arg, struct partition *p, struct partition_effects *fx);

/* Calls step() with the replica's lock held, and handles its effects. With `writes`, it is not
 * called while the disk is full.
 *   ERR_KAFKA_STORAGE_ERROR  the replica is offline, or its disk is full */
enum error_code replica_mirror(struct replica *r, bool writes, replica_step *step, void *arg);
