/*
 * What replicas say about themselves: that a disk failed while its broker runs (in Kafka:
 * AssignReplicasToDirs, KIP-858), that a scrub found damage, and how far a log goes.
 *
 * A failed replica leaves ISR and ELR, and another member leads. If there is none, it stays, and
 * the partition has no leader until the logs decide (elect.h), the disk works again, or an unclean
 * election is made. The last replica in sync goes on serving if it is only damaged.
 *
 * From LEVEL_OFFLINE_REPLICAS on the replica is marked offline until its broker registers again or
 * reports that the replica works again. (A replica can work again as a follower that copied
 * everything anew.) Below that level the metadata does not say which replicas failed.
 */
#include "coord/image/best_log.h"
#include "coord/image/level_history.h"
#include "coord/metadata/elect.h"
#include "coord/metadata/metadata_internal.h"

/* Returns the partition for changes. Pointers into the image are invalid afterwards. */
static struct image_topic *partition_edit(struct apply *a, struct uuid topic_id, int32_t index)
{
    apply_changed(
        a, (struct change){.kind = CHANGE_PARTITION, .topic_id = topic_id, .partition = index});
    return image_edit_topic(apply_image(a), topic_id);
}

void replicas_return(struct apply *a, int32_t node_id)
{
    for (int32_t i = 0; i < a->m->img->topics_count; i++) {
        const struct image_topic *topic = a->m->img->topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            const struct image_partition *p = &topic->partitions[k];
            if (!ids_contain(p->offline, p->offline_count, node_id) &&
                partition_find_report(p, node_id) == nullptr)
                continue;
            struct election e;
            topic = partition_edit(a, topic->id, k);
            image_partition_drop_reports(&topic->partitions[k], node_id);
            election_init(&e, a->m->img, topic, k);
            election_set_offline(&e, node_id, false);
            election_store(&e, &topic->partitions[k]);
        }
    }
}

static enum error_code check_broker(struct apply *a, int32_t node_id, int64_t broker_epoch)
{
    if (image_find_registration(a->m->img, node_id, broker_epoch) == nullptr)
        return reason_refuse(&a->reason, ERR_STALE_BROKER_EPOCH,
                             "The broker was registered again since");
    return ERR_NONE;
}

/* Stores the state of the replica's disk, and elects a leader if needed. What the replica has said
 * about its log is no longer true. */
static void set_offline(struct apply *a, const struct replica_failed *c)
{
    struct election e;
    struct image_topic *topic = partition_edit(a, c->topic_id, c->partition);
    image_partition_drop_reports(&topic->partitions[c->partition], c->node_id);
    election_init(&e, a->m->img, topic, c->partition);
    election_set_offline(&e, c->node_id, c->returned == 0);
    election_run(&e);
    election_store(&e, &topic->partitions[c->partition]);
    a->changes->unclean_elections += e.unclean;
}

static void give_up(struct apply *a, const struct image_topic *topic,
                    const struct replica_failed *c)
{
    struct election e;
    election_init(&e, a->m->img, topic, c->partition);
    election_give_up(&e, c->node_id);
    if (!election_changed(&e))
        return;
    election_store(&e, &partition_edit(a, c->topic_id, c->partition)->partitions[c->partition]);
    a->changes->unclean_elections += e.unclean;
}

enum error_code apply_replica_failed(struct apply *a, const struct replica_failed *c)
{
    const struct image *img = a->m->img;
    enum error_code err = check_broker(a, c->node_id, c->broker_epoch);
    if (err != ERR_NONE)
        return err;
    const struct image_topic *topic = image_find_topic_by_id(img, c->topic_id);
    if (topic == nullptr)
        return reason_refuse(&a->reason, ERR_UNKNOWN_TOPIC_ID, "No topic has this id");
    const struct image_partition *p = image_find_partition(topic, c->partition);
    if (p == nullptr)
        return reason_refuse(&a->reason, ERR_UNKNOWN_TOPIC_OR_PARTITION, "No such partition");
    if (c->serves && p->isr_count == 1 && p->isr[0] == c->node_id)
        return reason_refuse(&a->reason, ERR_INELIGIBLE_REPLICA, "No other replica is in sync");
    if (c->serves || level_of(img) < LEVEL_OFFLINE_REPLICAS)
        give_up(a, topic, c);
    /* Otherwise the replica was removed since, or its state is known already. */
    else if (ids_contain(p->replicas, p->replicas_count, c->node_id) &&
             (c->returned == 0) != ids_contain(p->offline, p->offline_count, c->node_id))
        set_offline(a, c);
    return ERR_NONE;
}

/* A log stands still from the moment in which its replica learns that there is no leader. So a
 * report is true as long as the leader epoch lasts, and the replica neither fails nor restarts. */
static bool is_current(const struct image_partition *p, const struct command_log *log)
{
    int32_t id = log->report.node_id;
    return p != nullptr && p->leader < 0 && p->leader_epoch == log->leader_epoch &&
           ids_contain(p->replicas, p->replicas_count, id) &&
           partition_find_report(p, id) == nullptr &&
           log_report_is_usable(&log->report) != ids_contain(p->offline, p->offline_count, id);
}

enum error_code apply_report_logs(struct apply *a, const struct report_logs *c)
{
    enum error_code err = check_broker(a, c->node_id, c->broker_epoch);
    if (err != ERR_NONE)
        return err;
    FOR_EACH (log, c->logs, c->logs_count) {
        const struct image_topic *found = image_find_topic_by_id(a->m->img, log->topic_id);
        if (found == nullptr || !is_current(image_find_partition(found, log->partition), log))
            continue;
        struct election e;
        struct image_topic *topic = partition_edit(a, log->topic_id, log->partition);
        image_partition_add_report(&topic->partitions[log->partition], &log->report);
        election_init(&e, a->m->img, topic, log->partition);
        election_run(&e);
        election_store(&e, &topic->partitions[log->partition]);
        a->changes->unclean_elections += e.unclean;
    }
    return ERR_NONE;
}
