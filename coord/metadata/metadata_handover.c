/*
 * A planned change of leader first names a successor, and so does the demotion of a leader that
 * still answers. The leader then stops appends, and answers with a verdict
 * (replication/partition/partition_handover.h).
 *
 * Failover does not wait for that: any other change of leader ends the handover, and so does a
 * successor that may not lead any more (elect.c). A move then begins another one if it needs to.
 *
 * If the successor has stalled, only a move elects it. A demoted leader tries again, in a new
 * partition epoch.
 */
#include "coord/image/level_history.h"
#include "coord/metadata/elect.h"
#include "coord/metadata/metadata_internal.h"
#include "proto/handover.h"

bool handover_is_possible(const struct election *e)
{
    return level_of(e->img) >= LEVEL_HANDOVERS && election_is_able(e, e->leader);
}

enum error_code handover_end(struct apply *a, const struct alter_partition *c)
{
    struct election e;
    election_init(&e, a->m->img, image_find_topic_by_id(a->m->img, c->topic_id), c->partition);
    if (e.successor < 0 || c->verdict < HANDOVER_READY || c->verdict > HANDOVER_OVERDUE)
        return reason_refuse(&a->reason, ERR_INVALID_REQUEST, "The verdict fits no handover");
    bool demoted = demotion_hands_over(e.img, e.topic_id, e.index, e.leader, e.successor);
    if (c->verdict != HANDOVER_STALLED || image_leader_moves_away(e.p))
        election_force(&e, e.successor);
    e.successor = -1;
    if (demoted) /* it may leave the ISR now, or else it tries again */
        election_run(&e);
    partition_store(a, &e, c->topic_id, c->partition);
    return ERR_NONE;
}

void handovers_follow(struct apply *a, size_t first_change)
{
    for (size_t i = first_change, end = a->changes->list.count; i < end; i++) {
        const struct change *c = &a->changes->list.items[i];
        if (c->kind != CHANGE_PARTITION)
            continue;
        const struct image_topic *t = image_find_topic_by_id(a->m->img, c->topic_id);
        const struct image_partition *p = image_find_partition(t, c->partition);
        if (p != nullptr && p->removing_count > 0 && p->leader >= 0 &&
            level_of(a->m->img) >= LEVEL_HANDOVERS)
            reassignment_settle(a, c->topic_id, c->partition);
    }
}
