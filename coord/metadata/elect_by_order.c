/* The elections of the levels below LEVEL_LOGS_COMPARED. */
#include "coord/metadata/elect_by_order.h"

#include "coord/image/level_history.h"

/* True when the last known leader can be expected to come back. An unregistered broker does not
 * come back by itself. */
static bool last_leader_returns(const struct election *e)
{
    return e->last_known_leader >= 0 &&
           image_find_broker(e->img, e->last_known_leader) != nullptr &&
           !election_has(&e->offline, e->last_known_leader);
}

/* The last member of ISR and ELR may have lost data, so the last known leader takes its place. From
 * LEVEL_OFFLINE_REPLICAS on the last member stays eligible. */
static void last_member_unclean(struct election *e, int32_t node_id)
{
    if (!last_leader_returns(e) || e->last_known_leader == node_id)
        return;
    if (level_of(e->img) >= LEVEL_OFFLINE_REPLICAS) {
        if (e->min_isr <= 1)
            return;
        election_add(&e->elr, node_id);
        e->awaits_leader = true;
    }
    e->isr.items[0] = e->last_known_leader;
}

bool by_order_awaits_leader(const struct election *e)
{
    return e->awaits_leader && e->leader < 0 && !e->unclean_allowed &&
           election_has(&e->isr, e->last_known_leader) && last_leader_returns(e);
}

void by_order_drop(struct election *e, int32_t node_id, bool all)
{
    bool in_isr = election_has(&e->isr, node_id);
    if (all && e->last_known_leader == node_id)
        e->last_known_leader = -1;
    if (!in_isr && !election_has(&e->elr, node_id))
        return;
    e->bump_leader_epoch = true;
    election_remove(&e->elr, node_id);
    if (!in_isr)
        return;
    if (e->isr.count + e->elr.count == 1) {
        last_member_unclean(e, node_id);
        return;
    }
    election_remove(&e->isr, node_id);
    if (e->isr.count > 0)
        return;
    /* The eligible replicas have everything that was committed. So they are the ISR now. */
    e->isr = e->elr;
    e->elr.count = 0;
}

void by_order_without(struct election *e, int32_t node_id)
{
    for (int i = 0; e->unclean_allowed && i < e->p->replicas_count; i++) {
        if (e->p->replicas[i] == node_id || !election_is_able(e, e->p->replicas[i]))
            continue;
        election_force(e, e->p->replicas[i]);
        return;
    }
}
