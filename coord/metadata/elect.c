/* Elects leaders and keeps ISR and ELR. */
#include "coord/metadata/elect.h"

#include "coord/image/image_internal.h"
#include "coord/image/level.h"
#include "coord/image/topic_config.h"
#include "proto/base/check.h"
#include "proto/base/mutant.h"

void election_init(struct election *e, const struct image *img, const struct image_topic *topic,
                   int32_t partition)
{
    const struct image_partition *p = &topic->partitions[partition];
    int64_t min_isr = topic_config_number(img, topic, "min.insync.replicas", NULL);
    *e = (struct election){.img = img,
                           .p = p,
                           .min_isr = (int)MIN(min_isr, p->replicas_count),
                           .leader = p->leader,
                           .isr_count = p->isr_count,
                           .elr_count = p->elr_count};
    e->unclean_allowed =
        topic_config_number(img, topic, "unclean.leader.election.enable", NULL) != 0;
    e->last_known_leader = p->leader >= 0 ? p->leader : p->last_known_leader;
    if (level_of(img) < LEVEL_LAST_KNOWN_LEADER ||
        !ids_contain(p->replicas, p->replicas_count, e->last_known_leader))
        e->last_known_leader = -1;
    for (int i = 0; i < p->isr_count; i++)
        e->isr[i] = p->isr[i];
    for (int i = 0; i < p->elr_count; i++)
        e->elr[i] = p->elr[i];
    e->awaits_leader = p->awaits_leader;
    e->offline_count = p->offline_count;
    for (int i = 0; i < p->offline_count; i++)
        e->offline[i] = p->offline[i];
}

static void ids_remove(int32_t *ids, int *count, int32_t id)
{
    int kept = 0;
    for (int i = 0; i < *count; i++) {
        if (ids[i] != id)
            ids[kept++] = ids[i];
    }
    *count = kept;
}

static void ids_add(int32_t *ids, int *count, int32_t id)
{
    if (!ids_contain(ids, *count, id))
        ids[(*count)++] = id;
}

/* With min.insync.replicas members in the ISR, the ELR is empty. Otherwise the members that left
 * the ISR join it, and those that came back leave it. */
static void settle_elr(struct election *e, const int32_t *left, int left_count)
{
    if (e->isr_count >= e->min_isr) {
        e->elr_count = 0;
        return;
    }
    for (int i = 0; i < left_count; i++)
        ids_add(e->elr, &e->elr_count, left[i]);
    for (int i = 0; i < e->isr_count; i++)
        ids_remove(e->elr, &e->elr_count, e->isr[i]);
}

void election_set_isr(struct election *e, const int32_t *isr, int count)
{
    int32_t left[IMAGE_REPLICAS_MAX];
    int left_count = 0;
    for (int i = 0; i < e->isr_count; i++) {
        if (!ids_contain(isr, count, e->isr[i]))
            left[left_count++] = e->isr[i];
    }
    for (int i = 0; i < count; i++)
        e->isr[i] = isr[i];
    e->isr_count = count;
    settle_elr(e, left, left_count);
}

/* True when the last known leader can be expected to come back. An unregistered broker does not
 * come back by itself. */
static bool last_leader_returns(const struct election *e)
{
    return e->last_known_leader >= 0 && image_find_broker(e->img, e->last_known_leader) != NULL &&
           !ids_contain(e->offline, e->offline_count, e->last_known_leader);
}

/* The last member of ISR and ELR may have lost data, so the last known leader takes its place. From
 * LEVEL_OFFLINE_REPLICAS on the last member stays eligible. */
static void last_member_unclean(struct election *e, int32_t node_id)
{
    if (!last_leader_returns(e) || e->last_known_leader == node_id)
        return;
    if (level_of(e->img) >= LEVEL_OFFLINE_REPLICAS && !MUTANT(MUTANT_LAST_ONE_FORGOTTEN)) {
        if (e->min_isr <= 1)
            return;
        e->elr[e->elr_count++] = node_id;
        e->awaits_leader = true;
    }
    e->isr[0] = e->last_known_leader;
}

/* True when the eligible replicas have to wait for the last known leader. */
static bool awaits_leader(const struct election *e)
{
    return e->awaits_leader && e->leader < 0 && !e->unclean_allowed &&
           ids_contain(e->isr, e->isr_count, e->last_known_leader) && last_leader_returns(e);
}

void election_unclean(struct election *e, int32_t node_id)
{
    bool in_isr = ids_contain(e->isr, e->isr_count, node_id);
    if ((!in_isr && !ids_contain(e->elr, e->elr_count, node_id)) || MUTANT(MUTANT_UNCLEAN_STAYS))
        return;
    e->bump_leader_epoch = !MUTANT(MUTANT_UNCLEAN_KEEPS_EPOCH);
    ids_remove(e->elr, &e->elr_count, node_id);
    if (!in_isr)
        return;
    if (e->isr_count + e->elr_count == 1) {
        last_member_unclean(e, node_id);
        return;
    }
    ids_remove(e->isr, &e->isr_count, node_id);
    if (e->isr_count > 0)
        return;
    /* The eligible replicas have everything that was committed. So they are the ISR now. */
    memcpy(e->isr, e->elr, sizeof(e->elr));
    e->isr_count = e->elr_count;
    e->elr_count = 0;
}

void election_forget(struct election *e, int32_t node_id)
{
    if (e->last_known_leader == node_id)
        e->last_known_leader = -1;
}

void election_set_offline(struct election *e, int32_t node_id, bool offline)
{
    if (!offline) {
        ids_remove(e->offline, &e->offline_count, node_id);
        return;
    }
    ids_add(e->offline, &e->offline_count, node_id);
    election_forget(e, node_id);
    election_unclean(e, node_id);
}

bool election_is_able(const struct election *e, int32_t node_id)
{
    return node_id >= 0 && image_broker_active(e->img, node_id) &&
           !ids_contain(e->offline, e->offline_count, node_id);
}

static int32_t first_active(const struct election *e, const int32_t *among, int count)
{
    for (int i = 0; i < e->p->replicas_count; i++) {
        int32_t id = e->p->replicas[i];
        if (election_is_able(e, id) && ids_contain(among, count, id))
            return id;
    }
    return -1;
}

/* When no other replica can lead, a leader that is shutting down goes on until it stops. */
static bool leaving_leader(const struct election *e)
{
    return image_broker_here(e->img, e->p->leader) &&
           ids_contain(e->isr, e->isr_count, e->p->leader) &&
           !ids_contain(e->offline, e->offline_count, e->p->leader);
}

static void prune_isr(struct election *e)
{
    int32_t kept[IMAGE_REPLICAS_MAX];
    int count = 0;
    for (int i = 0; i < e->isr_count; i++) {
        if (election_is_able(e, e->isr[i]))
            kept[count++] = e->isr[i];
    }
    election_set_isr(e, kept, count);
}

void election_force(struct election *e, int32_t node_id)
{
    bool in_isr = ids_contain(e->isr, e->isr_count, node_id);
    bool eligible = ids_contain(e->elr, e->elr_count, node_id);
    e->leader = node_id;
    if (in_isr)
        return;
    election_set_isr(e, &node_id, 1);
    if (eligible)
        return;
    e->unclean = true;
    e->elr_count = 0; /* records that only the other replicas have are given up */
}

void election_without(struct election *e, int32_t node_id)
{
    for (int i = 0; e->unclean_allowed && i < e->p->replicas_count; i++) {
        if (e->p->replicas[i] == node_id || !election_is_able(e, e->p->replicas[i]))
            continue;
        election_force(e, e->p->replicas[i]);
        return;
    }
}

void election_run(struct election *e)
{
    int32_t chosen = e->leader;
    if (!election_is_able(e, chosen) || !ids_contain(e->isr, e->isr_count, chosen))
        chosen = first_active(e, e->isr, e->isr_count);
    if (chosen < 0 && !awaits_leader(e))
        chosen = first_active(e, e->elr, e->elr_count);
    if (chosen < 0 && leaving_leader(e)) {
        e->leader = e->p->leader;
        return;
    }
    if (chosen < 0 && e->unclean_allowed)
        chosen = first_active(e, e->p->replicas, e->p->replicas_count);
    if (chosen < 0) {
        e->leader = -1;
        return;
    }
    election_force(e, chosen);
    prune_isr(e);
}

/* The last leader is remembered only while there is none. */
static int32_t last_leader(const struct election *e)
{
    return e->leader >= 0 ? -1 : e->last_known_leader;
}

bool election_changed(const struct election *e)
{
    const struct image_partition *p = e->p;
    return e->bump_leader_epoch || e->leader != p->leader || e->isr_count != p->isr_count ||
           e->elr_count != p->elr_count || last_leader(e) != p->last_known_leader ||
           e->offline_count != p->offline_count || awaits_leader(e) != p->awaits_leader ||
           memcmp(e->isr, p->isr, (size_t)p->isr_count * sizeof(*p->isr)) != 0 ||
           memcmp(e->elr, p->elr, (size_t)p->elr_count * sizeof(*p->elr)) != 0 ||
           memcmp(e->offline, p->offline, (size_t)p->offline_count * sizeof(*p->offline)) != 0;
}

void election_store(const struct election *e, struct image_partition *p)
{
    if (e->leader != p->leader || e->bump_leader_epoch)
        p->leader_epoch++;
    p->partition_epoch++;
    p->leader = e->leader;
    p->awaits_leader = awaits_leader(e);
    p->last_known_leader = last_leader(e);
    p->isr_count = e->isr_count;
    p->elr_count = e->elr_count;
    p->offline_count = e->offline_count;
    memcpy(p->isr, e->isr, (size_t)e->isr_count * sizeof(*e->isr));
    memcpy(p->elr, e->elr, (size_t)e->elr_count * sizeof(*e->elr));
    memcpy(p->offline, e->offline, (size_t)e->offline_count * sizeof(*e->offline));
}
