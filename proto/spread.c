/* Counts the copies and the racks of a partition. */
#include "proto/spread.h"

void spread_add(struct spread_brokers *b, int32_t node_id, struct slice rack)
{
    bool known = false;
    FOR_EACH (other, b->list.items, b->list.count)
        known = known || slice_equal(other->rack, rack);
    b->racks += !known;
    b->rackless = b->rackless || rack.size == 0;
    vec_push(&b->list, ((struct spread_broker){node_id, rack}));
}

static const struct spread_broker *broker_find(const struct spread_brokers *b, int32_t node_id)
{
    FOR_EACH (broker, b->list.items, b->list.count)
        if (broker->node_id == node_id)
            return broker;
    return nullptr;
}

int spread_racks(const struct spread_brokers *b, const int32_t *replicas, int count)
{
    int racks = 0;
    for (int i = 0; i < count; i++) {
        const struct spread_broker *broker = broker_find(b, replicas[i]);
        bool first = broker != nullptr;
        for (int k = 0; first && k < i; k++) {
            const struct spread_broker *other = broker_find(b, replicas[k]);
            first = other == nullptr || !slice_equal(other->rack, broker->rack);
        }
        racks += first;
    }
    return racks;
}

enum spread spread_of(const struct spread_brokers *b, const int32_t *replicas, int count)
{
    for (int i = 0; i < count; i++)
        if (broker_find(b, replicas[i]) == nullptr)
            return SPREAD_LACKS_COPIES;
    if (b->rackless || spread_racks(b, replicas, count) >= MIN(count, b->racks))
        return SPREAD_GOOD;
    return SPREAD_LACKS_RACKS;
}
