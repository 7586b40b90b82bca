/* See partition_holds.h. */
#include "replication/partition/partition_holds.h"

#include "proto/base/mutant.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_tier.h"

static void hold_at(struct hold *hold, bool holds, int64_t offset, enum holder holder)
{
    if (holds && offset < hold->offset)
        *hold = (struct hold){offset, holder};
}

struct hold partition_hold(const struct partition *p, enum deletion what)
{
    struct hold hold = {p->high_watermark, HOLDER_NONE};
    if (what == DELETE_RECORDS || !partition_is_tiered(p)) {
        hold_at(&hold, p->state.mirror.holds, p->state.mirror.held_offset, HOLDER_MIRROR);
        hold_at(&hold, p->config.queue_holds, p->config.queue_offset, HOLDER_QUEUE);
        hold_at(&hold, what == DELETE_TOMBSTONES && p->keeps_tombstones, -1, HOLDER_REPLICA);
    } else if (!MUTANT(MUTANT_TIER_LOCAL_GOES_FIRST)) {
        int64_t start = log_start_offset(p->log);
        int64_t stored_end = partition_tier_is_first_copy(p) ? 0 : p->tier.end_offset;
        hold_at(&hold, partition_tier_is_leaving(p), start, HOLDER_LEAVING);
        hold_at(&hold, true, MAX(stored_end, start), HOLDER_UPLOAD);
        hold_at(&hold, true, MAX(p->proof.read_end, start),
                p->proof.is_lost ? HOLDER_LOST : HOLDER_READ_BACK);
    }
    int64_t deleted = what == DELETE_RECORDS ? partition_start_offset(p) : log_start_offset(p->log);
    hold.offset = MAX(hold.offset, MIN(deleted, p->high_watermark));
    return hold;
}

struct hold partition_hold_to_tell(const struct partition *p)
{
    struct hold hold = partition_hold(p, DELETE_TOMBSTONES);
    if (hold.holder == HOLDER_LOST)
        hold.offset = MAX(hold.offset, p->proof.seen_end);
    bool matters = partition_is_tiered(p)
                       ? hold.holder == HOLDER_LOST || hold.offset < p->proof.due_end
                       : hold.holder == HOLDER_REPLICA && p->config.log.compact_enabled;
    return matters ? hold : (struct hold){0};
}

int64_t partition_fixed_end(const struct partition *p)
{
    return p->tier.end_offset;
}

int64_t partition_compactable_end(struct partition *p)
{
    return mirror_compactable_end(p, partition_hold(p, DELETE_ON_DISK).offset);
}
