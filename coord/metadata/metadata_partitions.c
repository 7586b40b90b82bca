/* Partitions: checked again when brokers change, changed by their leaders, and elections on
 * request. */
#include "coord/metadata/elect.h"
#include "coord/metadata/metadata_internal.h"
#include "proto/base/mutant.h"
#include "proto/wire.h"

static void partition_changed(struct apply *a, struct uuid topic_id, int32_t index)
{
    apply_changed(
        a, (struct change){.kind = CHANGE_PARTITION, .topic_id = topic_id, .partition = index});
}

void partition_store(struct apply *a, const struct election *e, struct uuid topic_id, int32_t index)
{
    struct image_topic *topic = image_edit_topic(apply_image(a), topic_id);
    election_store(e, &topic->partitions[index]);
    a->changes->unclean_elections += e->unclean;
    partition_changed(a, topic_id, index);
}

void partition_store_changed(struct apply *a, const struct election *e, struct uuid topic_id,
                             int32_t index)
{
    if (election_changed(e))
        partition_store(a, e, topic_id, index);
}

static bool has_demoted_member(const struct image *img, const struct image_partition *p)
{
    FOR_EACH (id, p->isr, p->isr_count)
        if (broker_is_demoted(img, *id))
            return true;
    return false;
}

/* True when nothing has to change: the leader and all members of the ISR are active and well. */
static bool settled(const struct image *img, const struct image_partition *p, int32_t unclean)
{
    if (!image_broker_active(img, p->leader))
        return false;
    if (ids_contain(p->elr, p->elr_count, unclean))
        return false;
    for (int i = 0; i < p->isr_count; i++) {
        if (broker_standing(img, p->isr[i]) != DEMOTION_NONE)
            return false;
    }
    return true;
}

static void reconsider_topic(struct apply *a, const struct image_topic *topic, int32_t unclean,
                             bool new_disk)
{
    struct uuid id = topic->id;
    int32_t count = topic->partitions_count;
    for (int32_t i = 0; i < count; i++) {
        topic = image_find_topic_by_id(a->m->img, id);
        if (settled(a->m->img, &topic->partitions[i], unclean))
            continue;
        struct election e;
        election_init(&e, a->m->img, topic, i);
        if (unclean >= 0 && (i == 0 || !MUTANT(MUTANT_UNCLEAN_IN_FIRST_ONLY)))
            election_doubt(&e, unclean, new_disk);
        election_run(&e);
        partition_store_changed(a, &e, id, i);
    }
}

void partitions_reconsider(struct apply *a, int32_t unclean, bool new_disk)
{
    int32_t count = a->m->img->topics_count;
    for (int32_t i = 0; i < count; i++)
        reconsider_topic(a, a->m->img->topics[i], unclean, new_disk);
}

/* min.insync.replicas may be smaller now, so that no replica has to stay eligible. Or unclean
 * elections may be allowed now, so that the partition can get a leader. Or the partition is new,
 * and has a demoted replica. */
void topic_reconsider(struct apply *a, struct uuid topic_id)
{
    int32_t count = image_find_topic_by_id(a->m->img, topic_id)->partitions_count;
    for (int32_t i = 0; i < count; i++) {
        const struct image_topic *topic = image_find_topic_by_id(a->m->img, topic_id);
        const struct image_partition *p = &topic->partitions[i];
        if (p->elr_count == 0 && p->leader >= 0 && !has_demoted_member(a->m->img, p))
            continue;
        struct election e;
        election_init(&e, a->m->img, topic, i);
        election_set_isr(&e, p->isr, p->isr_count);
        election_run(&e);
        partition_store_changed(a, &e, topic_id, i);
    }
    reassignments_settle(a, topic_id);
}

static enum error_code check_epochs(const struct image *img, const struct alter_partition *c,
                                    const struct image_partition *p, struct reason *reason)
{
    if (image_find_registration(img, c->node_id, c->broker_epoch) == nullptr)
        return reason_refuse(reason, ERR_STALE_BROKER_EPOCH, "Another registration is current");
    if (c->leader_epoch > p->leader_epoch || c->partition_epoch > p->partition_epoch)
        return reason_refuse(reason, ERR_NOT_CONTROLLER,
                             "The proposal has newer epochs than the controller");
    if (c->leader_epoch < p->leader_epoch)
        return reason_refuse(reason, ERR_FENCED_LEADER_EPOCH, "Leader epoch is %d",
                             p->leader_epoch);
    if (c->node_id != p->leader)
        return reason_refuse(reason, ERR_INVALID_REQUEST, "Broker %d does not lead", c->node_id);
    if (c->partition_epoch < p->partition_epoch && !MUTANT(MUTANT_ISR_WITHOUT_CAS))
        return reason_refuse(reason, ERR_INVALID_UPDATE_VERSION, "Partition epoch is %d",
                             p->partition_epoch);
    return ERR_NONE;
}

static enum error_code check_isr(const struct image *img, const struct alter_partition *c,
                                 const struct image_partition *p, int32_t *isr,
                                 struct reason *reason)
{
    if (c->isr_count < 1 || c->isr_count > p->replicas_count)
        return reason_refuse(reason, ERR_INVALID_REQUEST, "An ISR has 1 to %d members",
                             p->replicas_count);
    for (int32_t i = 0; i < c->isr_count; i++) {
        isr[i] = c->isr[i].node_id;
        if (!ids_contain(p->replicas, p->replicas_count, isr[i]) || ids_contain(isr, i, isr[i]))
            return reason_refuse(reason, ERR_INVALID_REQUEST,
                                 "%d is not a replica, or is named twice", isr[i]);
    }
    if (!ids_contain(isr, c->isr_count, c->node_id))
        return reason_refuse(reason, ERR_INVALID_REQUEST, "The leader is missing");
    FOR_EACH (member, c->isr, c->isr_count) {
        const struct image_broker *b = image_find_broker(img, member->node_id);
        /* A leader that is shutting down stays until another replica can take over (elect.c). */
        bool able = b != nullptr && !b->fenced && (!b->shutting_down || b->node_id == c->node_id);
        if (!able || (member->broker_epoch != -1 && member->broker_epoch != b->epoch))
            return reason_refuse(reason, ERR_INELIGIBLE_REPLICA,
                                 "Broker %d may not join an ISR now", member->node_id);
        if (ids_contain(p->offline, p->offline_count, member->node_id))
            return reason_refuse(reason, ERR_INELIGIBLE_REPLICA,
                                 "The replica of broker %d is offline", member->node_id);
    }
    return ERR_NONE;
}

enum error_code apply_alter_partition(struct apply *a, const struct alter_partition *c)
{
    const struct image *img = a->m->img;
    const struct image_topic *topic = image_find_topic_by_id(img, c->topic_id);
    if (topic == nullptr)
        return reason_refuse(&a->reason, ERR_UNKNOWN_TOPIC_ID, "No topic has this id");
    const struct image_partition *p = image_find_partition(topic, c->partition);
    if (p == nullptr)
        return reason_refuse(&a->reason, ERR_UNKNOWN_TOPIC_OR_PARTITION, "No such partition");
    int32_t isr[IMAGE_REPLICAS_MAX];
    enum error_code err = check_epochs(img, c, p, &a->reason);
    if (err == ERR_NONE && c->verdict != 0)
        return handover_end(a, c);
    if (err == ERR_NONE)
        err = check_isr(img, c, p, isr, &a->reason);
    if (err != ERR_NONE)
        return err;
    struct election e;
    election_init(&e, img, topic, c->partition);
    for (int32_t i = 0; i < c->isr_count; i++) /* the leader has seen what they have */
        election_remove(&e.unsure, isr[i]);
    election_set_isr(&e, isr, c->isr_count);
    election_run(&e);
    /* Store it even if nothing changed, because the leader waits for a newer partition epoch. */
    partition_store(a, &e, c->topic_id, c->partition);
    reassignment_settle(a, c->topic_id, c->partition);
    return ERR_NONE;
}

static enum error_code elect_preferred(struct election *e)
{
    if (e->p->leader == e->p->replicas[0])
        return ERR_ELECTION_NOT_NEEDED;
    int32_t preferred = election_preferred(e);
    if (preferred < 0)
        return ERR_PREFERRED_LEADER_NOT_AVAILABLE;
    if (handover_is_possible(e))
        e->successor = preferred;
    else
        election_force(e, preferred);
    election_run(e);
    return ERR_NONE;
}

static enum error_code elect_unclean(struct election *e)
{
    if (image_broker_active(e->img, e->p->leader))
        return ERR_ELECTION_NOT_NEEDED;
    e->unclean_allowed = true;
    election_run(e);
    return e->leader >= 0 ? ERR_NONE : ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
}

static enum error_code elect(struct apply *a, bool unclean, struct uuid topic_id, int32_t index)
{
    const struct image_topic *topic = image_find_topic_by_id(a->m->img, topic_id);
    struct election e;
    election_init(&e, a->m->img, topic, index);
    enum error_code err = unclean ? elect_unclean(&e) : elect_preferred(&e);
    if (err == ERR_NONE)
        partition_store_changed(a, &e, topic_id, index);
    return err;
}

static enum error_code elect_named(struct apply *a, bool unclean,
                                   const struct command_partition *named)
{
    const struct image_topic *topic = image_find_topic(a->m->img, named->topic);
    if (topic == nullptr || image_find_partition(topic, named->partition) == nullptr)
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    return elect(a, unclean, topic->id, named->partition);
}

static void elect_all(struct apply *a, bool unclean)
{
    int32_t topics = a->m->img->topics_count;
    for (int32_t i = 0; i < topics; i++) {
        struct uuid id = a->m->img->topics[i]->id;
        int32_t partitions = a->m->img->topics[i]->partitions_count;
        for (int32_t j = 0; j < partitions; j++)
            (void)elect(a, unclean, id, j);
    }
}

enum error_code apply_elect_leaders(struct apply *a, const struct elect_leaders *c)
{
    if (c->partitions_count < 0) {
        elect_all(a, c->unclean);
        return ERR_NONE;
    }
    uint8_t *codes = arena_need(a->arena, (size_t)c->partitions_count * 2);
    for (int32_t i = 0; i < c->partitions_count; i++) {
        enum error_code err = elect_named(a, c->unclean, &c->partitions[i]);
        wire_store(codes + 2 * (size_t)i, (uint64_t)err, 2);
    }
    a->value = slice_of(codes, (size_t)c->partitions_count * 2);
    return ERR_NONE;
}
