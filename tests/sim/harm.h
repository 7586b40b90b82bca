/* Loses or damages a part of a disk while its node is down. tests/chaos/harm.py does the same to
 * real nodes. */
#pragma once

#include "proto/base/rng.h"
#include "replication/log/files/fs.h"

/* Damages a partition's folder below its recovery point, so that the next start can detect it. If
 * the node `crashed`, the damage may be above that point, where only other replicas can tell.
 * Returns a description of the loss, or NULL if there is nothing to lose yet. */
const char *harm(const struct fs *fs, const char *topic, int index, bool crashed, struct rng *rng);
/* Deletes the line with the partition's recovery point. The node then serves what is left. */
void harm_forget_checkpoint(const struct fs *fs, const char *topic, int index);
