/*
 * Notes the racks that a partition had to do without. The command that places the replicas does it,
 * because later nobody can tell them from replicas that an operator wants in one rack.
 */
#include "coord/image/cordon.h"
#include "coord/image/demotion.h"
#include "coord/image/level.h"
#include "coord/metadata/metadata_internal.h"

static bool takes_replicas(const struct image *img, int32_t node_id)
{
    return image_broker_active(img, node_id) && !cordon_is_whole(img, node_id) &&
           !broker_is_demoted(img, node_id);
}

static bool adds_rack(const struct image *img, const int32_t *replicas, int count,
                      struct slice rack)
{
    FOR_EACH (id, replicas, count)
        if (slice_equal(image_find_broker(img, *id)->rack, rack))
            return false;
    return true;
}

static bool had_no_choice(const struct image *img, const struct spread_brokers *brokers,
                          const int32_t *replicas, int count)
{
    if (spread_of(brokers, replicas, count) != SPREAD_LACKS_RACKS)
        return false;
    FOR_EACH (b, brokers->list.items, brokers->list.count)
        if (adds_rack(img, replicas, count, b->rack) && takes_replicas(img, b->node_id))
            return false;
    return true;
}

void racks_note_missed(struct apply *a, struct uuid topic_id, int32_t first, int32_t count)
{
    const struct image *img = a->m->img;
    if (level_of(img) < LEVEL_MISSED_RACKS)
        return;
    struct spread_brokers brokers = {0};
    VEC(int32_t) missed = {0};
    placement_brokers(img, &brokers);
    FOR_EACH (p, image_find_topic_by_id(img, topic_id)->partitions + first, count) {
        int kept = p->replicas_count - p->removing_count; /* a move's target comes first */
        if (!had_no_choice(img, &brokers, p->replicas, kept))
            continue;
        FOR_EACH (b, brokers.list.items, brokers.list.count)
            if (adds_rack(img, p->replicas, kept, b->rack) &&
                !ids_contain(missed.items, (int)missed.count, b->node_id))
                vec_push(&missed, b->node_id);
    }
    vec_deinit(&brokers.list);
    FOR_EACH (id, missed.items, missed.count)
        broker_config_put(a, *id, BROKER_SETTLED, SLICE("false"));
    vec_deinit(&missed);
}
