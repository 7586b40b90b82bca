/* Reads what the leader has noted about a follower. */
#include "replication/partition/partition_backlog.h"

#include "replication/partition/partition_internal.h"

enum error_code partition_backlog(struct partition *p, int32_t node_id, int64_t now_ms,
                                  int64_t *bytes, int64_t *behind_ms)
{
    const struct follower *f =
        p->role == PARTITION_LEADER ? isr_find_follower(p, node_id) : nullptr;
    if (f == nullptr)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    *bytes = log_bytes_between(p->log, f->end_offset, log_end_offset(p->log));
    *behind_ms = now_ms - f->caught_up_ms;
    return ERR_NONE;
}
