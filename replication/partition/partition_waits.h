/* Which changes of role have to wait for the disk. */
#pragma once

#include "replication/partition/partition.h"

/* Returns false if partition_apply() would sync nothing. */
bool partition_apply_may_wait(const struct partition *p, const struct partition_state *state);
