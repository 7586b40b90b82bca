/* How far a follower is behind its leader. */
#pragma once

#include "replication/partition/partition.h"

/* *bytes is an estimate. *behind_ms is the time since the follower last showed that it had the
 * whole log. It is huge if this leader has never seen that, and grows in an idle partition.
 * ERR_NOT_LEADER_OR_FOLLOWER: this replica does not lead, or has no such follower. */
enum error_code partition_backlog(struct partition *p, int32_t node_id, int64_t now_ms,
                                  int64_t *bytes, int64_t *behind_ms);
