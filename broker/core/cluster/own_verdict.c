/* Reads the lease, the quorum's status and a roll call. */
#include "broker/core/cluster/own_verdict.h"

struct verdict own_verdict(const struct config *config, const struct self *self, struct quorum *q)
{
    struct quorum_status status;
    quorum_status(q, &status);
    enum verdict_lease lease = !config->is_broker     ? VERDICT_LEASE_NONE
                               : self_has_lease(self) ? VERDICT_LEASE_HELD
                               : self->fenced         ? VERDICT_LEASE_FENCED
                                                      : VERDICT_LEASE_LOST;
    return verdict_of(
        (struct verdict_facts){.node = self->id, .controller = status.leader_id, .lease = lease});
}

struct verdict own_verdict_after(struct verdict v, const struct reach *reach, struct quorum *q,
                                 const struct image *img, struct arena *arena)
{
    struct quorum_status status;
    quorum_status(q, &status);
    size_t most = reach->nodes.count + (size_t)status.voters_count;
    struct roll_row *roll = arena_need(arena, most * sizeof(*roll));
    int32_t count = 0;
    FOR_EACH (n, reach->nodes.items, reach->nodes.count)
        roll[count++] = (struct roll_row){.node = n->node_id,
                                          .votes = quorum_status_votes(&status, n->node_id),
                                          .serves = image_broker_here(img, n->node_id),
                                          .silent = n->answer == REACH_SILENT};
    FOR_EACH (id, status.voters, status.voters_count)
        if (reach_find(reach, *id) == nullptr)
            roll[count++] = (struct roll_row){.node = *id, .votes = true};
    v.facts.roll = roll;
    v.facts.roll_count = count;
    return verdict_of(v.facts);
}
