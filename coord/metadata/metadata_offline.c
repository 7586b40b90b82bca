/*
 * A replica whose disk failed while its broker runs (in Kafka: AssignReplicasToDirs, KIP-858), or
 * in which a scrub found damage.
 *
 * The replica leaves ISR and ELR, and another member leads. If it is the last one in sync, it stays
 * in the ISR, and the partition has no leader until the disk works again or an unclean election is
 * made. If that last replica is only damaged, it goes on serving.
 *
 * From LEVEL_OFFLINE_REPLICAS on the replica is marked offline until its broker registers again or
 * reports that the replica works again. (A replica can work again as a follower that copied
 * everything anew.) Below that level the metadata does not say which replicas failed.
 */
#include "coord/image/level.h"
#include "coord/metadata/elect.h"
#include "coord/metadata/metadata_internal.h"

static void give_up(struct election *e, int32_t node_id)
{
    if (e->leader == node_id)
        e->leader = -1;
    election_forget(e, node_id);
    election_unclean(e, node_id);
    if (ids_contain(e->isr, e->isr_count, node_id)) {
        election_without(e, node_id);
        return;
    }
    e->unclean_allowed = false; /* an unclean election could choose this same replica */
    election_run(e);
}

/* Stores the state of the replica's disk, and elects a leader if needed. */
static void election_report(struct election *e, const struct replica_failed *c)
{
    if (c->serves || level_of(e->img) < LEVEL_OFFLINE_REPLICAS) {
        give_up(e, c->node_id);
        return;
    }
    bool offline = c->returned == 0;
    if (!ids_contain(e->p->replicas, e->p->replicas_count, c->node_id) ||
        offline == ids_contain(e->offline, e->offline_count, c->node_id))
        return; /* the replica was removed since, or its state is known already */
    election_set_offline(e, c->node_id, offline);
    election_run(e);
}

void replicas_return(struct apply *a, int32_t node_id)
{
    for (int32_t i = 0; i < a->m->img->topics_count; i++) {
        const struct image_topic *topic = a->m->img->topics[i];
        struct uuid id = topic->id;
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            const struct image_partition *p = &topic->partitions[k];
            if (!ids_contain(p->offline, p->offline_count, node_id))
                continue;
            struct election e;
            election_init(&e, a->m->img, topic, k);
            election_set_offline(&e, node_id, false);
            topic = image_edit_topic(apply_image(a), id);
            election_store(&e, &topic->partitions[k]);
            apply_changed(
                a, (struct change){.kind = CHANGE_PARTITION, .topic_id = id, .partition = k});
        }
    }
}

enum error_code apply_replica_failed(struct apply *a, const struct replica_failed *c)
{
    const struct image *img = a->m->img;
    const struct image_broker *b = image_find_broker(img, c->node_id);
    if (b == NULL || b->epoch != c->broker_epoch)
        return refuse(a->reason, ERR_STALE_BROKER_EPOCH, "The broker was registered again since");
    const struct image_topic *topic = image_find_topic_by_id(img, c->topic_id);
    if (topic == NULL)
        return refuse(a->reason, ERR_UNKNOWN_TOPIC_ID, "No topic has this id");
    const struct image_partition *p = image_find_partition(topic, c->partition);
    if (p == NULL)
        return refuse(a->reason, ERR_UNKNOWN_TOPIC_OR_PARTITION, "No such partition");
    if (c->serves && p->isr_count == 1 && p->isr[0] == c->node_id)
        return refuse(a->reason, ERR_INELIGIBLE_REPLICA, "No other replica is in sync");
    struct election e;
    election_init(&e, img, topic, c->partition);
    election_report(&e, c);
    if (!election_changed(&e))
        return ERR_NONE;
    struct image_topic *edited = image_edit_topic(apply_image(a), c->topic_id);
    election_store(&e, &edited->partitions[c->partition]);
    a->changes->unclean_elections += e.unclean;
    apply_changed(a, (struct change){.kind = CHANGE_PARTITION,
                                     .topic_id = c->topic_id,
                                     .partition = c->partition});
    return ERR_NONE;
}
