/* How far a mirror's records may be compacted or go to a store, which no cut undoes. */
#include "replication/log/log_parts.h"
#include "replication/mirror/mirror_internal.h"

/* Whether a cut may still change the outcome of a transaction below the last stable offset.
 * After a start or a truncation, the last stable offset may rest on markers that are not committed
 * (struct producers). Elsewhere a coordinator has decided them, and would write the same again. But
 * a lost range or a promotion may end a copy's transaction in another way. A replica without a role
 * does not know yet whether it is a copy. */
static bool may_take_back_markers(const struct partition *p)
{
    return (mirror_is_or_was(p) || p->role == PARTITION_NONE) &&
           p->high_watermark < log_producers(p->log)->snapshot_offset;
}

int64_t partition_mirror_lasting(struct partition *p, int64_t from, int64_t stable_offset)
{
    const struct partition_mirroring *m = &p->state.mirror;
    struct mirror_lasting *l = &p->mirror->lasting;
    int64_t point = m->holds ? m->held_offset : 0;
    if (may_take_back_markers(p))
        return MIN(stable_offset, from);
    if (!partition_is_mirrored(p) || !m->consistent)
        return stable_offset;
    if (l->next_end <= point)
        *l = (struct mirror_lasting){l->next_offset, stable_offset, p->high_watermark};
    if (l->next_end <= point)
        l->offset = l->next_offset;
    return MIN(stable_offset, MAX(from, MIN(l->offset, point)));
}

/* A failover aborts the transactions that are open at its point, also if they are committed later.
 * So their records must not replace older values. */
int64_t mirror_compactable_end(struct partition *p, int64_t end)
{
    if (may_take_back_markers(p))
        return 0;
    if (!partition_is_mirrored(p) || !p->state.mirror.consistent)
        return end;
    int64_t stable = log_last_stable_offset(p->log, p->high_watermark);
    return MIN(end, partition_mirror_lasting(p, 0, stable));
}
