/* Whether a partition is mirrored or promoted. */
#include "replication/mirror/mirror_internal.h"

struct partition_mirror *mirror_state_new(void)
{
    return mem_zalloc(sizeof(struct partition_mirror));
}

bool partition_is_mirrored(const struct partition *p)
{
    enum partition_writers writers = p->state.mirror.writers;
    return writers == WRITERS_SOURCE || writers == WRITERS_SOURCE_LAST;
}

bool mirror_is_or_was(const struct partition *p)
{
    return partition_is_mirrored(p) || p->state.mirror.own_epoch > 0;
}

bool mirror_has_own_records(const struct partition *p)
{
    int32_t own_epoch = p->state.mirror.own_epoch;
    int64_t end = log_end_offset(p->log);
    return own_epoch > 0 && !partition_is_mirrored(p) && log_start_offset(p->log) < end &&
           log_epoch_at(p->log, end - 1) >= own_epoch;
}
