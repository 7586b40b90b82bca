/* A planned change of leader loses nothing that the leader has appended. */
#include "coord/image/demotion.h"
#include "proto/base/ids.h"
#include "replication/partition/partition_handover.h"
#include "replication/partition/partition_internal.h"
#include "tests/sim/sim.h"

bool node_has_handed_over(struct sim *s, int n)
{
    bool ready = true;
    FOR_EACH (r, s->nodes[n].replicas, s->plan.partitions)
        if (!r->offline && partition_leave(r->partition, s->now_ms) != HANDOVER_READY)
            ready = false;
    return ready;
}

/* Returns NULL if anything is wrong with this replica. */
static const struct partition *sound_replica(const struct sim *s, int n, int index)
{
    bool sound = n >= 0 && s->nodes[n].up && node_registered(s, n, s->img) &&
                 image_broker_here(s->img, n) && !s->nodes[n].replicas[index].offline;
    if (sound && broker_is_demoted(s->img, n))
        sound = s->plan.one_harm && !image_find_broker(s->img, n)->demotion.fails_over;
    return sound ? s->nodes[n].replicas[index].partition : nullptr;
}

void check_handover(struct sim *s, int index, const struct image_partition *old)
{
    const struct image_partition *p = committed_partition(s, index);
    const struct partition *from = sound_replica(s, old->leader, index);
    const struct partition *to = sound_replica(s, p->leader, index);
    if (from == nullptr || to == nullptr || from == to || from->role != PARTITION_LEADER ||
        from->state.leader_epoch != old->leader_epoch)
        return;
    if (ids_contain(p->offline, p->offline_count, old->leader))
        return; /* it has reported a failure, so the change was not planned */
    int64_t end = log_end_offset(from->log);
    /* A node may have been elected after it asked to stop, or have no follower in sync. */
    bool stops = image_find_broker(s->img, old->leader)->shutting_down;
    if (stops &&
        (end == from->epoch_start_offset || !ids_contain(old->isr, old->isr_count, p->leader)))
        return;
    bool stalled = from->proposed && from->proposal.verdict == HANDOVER_STALLED;
    if (log_end_offset(to->log) < end && !(stalled && image_leader_moves_away(old)))
        fail(s, "node %d hands partition %d over at %lld, and node %d has only %lld", old->leader,
             index, (long long)end, p->leader, (long long)log_end_offset(to->log));
}
