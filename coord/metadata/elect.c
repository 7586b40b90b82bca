/*
 * Elects the leader of a partition, and keeps its ISR and ELR. elect.h has the order of the choice.
 *
 * Followers remove whatever their leader lacks. So one wrong election destroys acknowledged records
 * on all replicas, while a partition without a leader only waits. This file therefore elects a
 * replica only if it is known to have every committed record, unless an unclean election is allowed
 * or asked for.
 *
 * The usual path. A command changes what is known of a broker: it is fenced, has restarted, or has
 * lost a disk. Each node applies that command, and runs the same election on the same state. So no
 * controller appoints a leader, and one that was replaced cannot do harm. A member of the ISR takes
 * over without a look at any log, because the high watermark has waited for it. A new leader gets a
 * new leader epoch, by which followers and the metadata refuse its predecessor.
 *
 * What can go wrong:
 *
 * - The ISR shrinks to one replica, and that one dies. The replicas that left below
 *   min.insync.replicas have missed nothing that was committed. They stay in the ELR, and may lead.
 * - All members crash, as in a power cut. Kafka takes a replica out of ISR and ELR after an unclean
 *   stop, because it may have lost its page cache. Here it had synced all that it confirmed, so it
 *   keeps its place.
 * - But a disk can lose synced records without a sign, and the first replica that returns may be
 *   that one. So a crashed member is unsure, and never leads on its membership alone. If no sure
 *   one can lead, the replicas report their logs, and ../image/best_log.h says when enough are
 *   known.
 * - A follower crashes and returns while the leader goes on. The leader may still have its old
 *   position, and would put it back into the ISR with records that it no longer has. So the leader
 *   epoch is raised, and the leader forgets all positions.
 * - An unclean election chooses a replica that lacks records. The others are then ahead of a
 *   history that has been given up. So the ELR is emptied, or one of them could later bring those
 *   records back in place of newer acknowledged ones.
 */
#include "coord/metadata/elect.h"

#include "coord/image/best_log.h"
#include "coord/image/image_internal.h"
#include "coord/image/level_history.h"
#include "coord/image/min_isr.h"
#include "coord/image/topic_config.h"
#include "coord/metadata/elect_by_order.h"
#include "proto/base/check.h"
#include "proto/base/mutant.h"
#include "proto/base/vec.h"

/* --- Lists of replicas --- */

bool election_has(const struct election_ids *ids, int32_t id)
{
    return ids_contain(ids->items, ids->count, id);
}

void election_add(struct election_ids *ids, int32_t id)
{
    if (!election_has(ids, id))
        ids->items[ids->count++] = id;
}

void election_remove(struct election_ids *ids, int32_t id)
{
    int kept = 0;
    for (int i = 0; i < ids->count; i++) {
        if (ids->items[i] != id)
            ids->items[kept++] = ids->items[i];
    }
    ids->count = kept;
}

static void ids_set(struct election_ids *ids, const int32_t *items, int count)
{
    for (int i = 0; i < count; i++)
        ids->items[i] = items[i];
    ids->count = count;
}

static bool ids_differ(const struct election_ids *ids, const int32_t *items, int count)
{
    return ids->count != count || memcmp(ids->items, items, (size_t)count * sizeof(*items)) != 0;
}

static void ids_store(const struct election_ids *ids, int32_t *items, int *count)
{
    memcpy(items, ids->items, (size_t)ids->count * sizeof(*items));
    *count = ids->count;
}

/* --- What happens to replicas --- */

static bool is_member(const struct election *e, int32_t node_id)
{
    return election_has(&e->isr, node_id) || election_has(&e->elr, node_id);
}

void election_init(struct election *e, const struct image *img, const struct image_topic *topic,
                   int32_t partition)
{
    const struct image_partition *p = &topic->partitions[partition];
    int min_isr = min_isr_setting(img, topic);
    *e = (struct election){.img = img,
                           .p = p,
                           .topic = topic,
                           .topic_id = topic->id,
                           .index = partition,
                           .by_logs = level_of(img) >= LEVEL_LOGS_COMPARED,
                           .wanted_isr = min_isr,
                           .min_isr = min_isr_of(img, min_isr, p->replicas_count, p->adding_count),
                           .leader = p->leader,
                           .successor = p->successor};
    e->unclean_allowed =
        topic_config_number(img, topic, "unclean.leader.election.enable", nullptr) != 0;
    e->last_known_leader = p->leader >= 0 ? p->leader : p->last_known_leader;
    if (e->by_logs || !ids_contain(p->replicas, p->replicas_count, e->last_known_leader))
        e->last_known_leader = -1;
    e->awaits_leader = p->awaits_leader && !e->by_logs;
    ids_set(&e->isr, p->isr, p->isr_count);
    ids_set(&e->elr, p->elr, p->elr_count);
    ids_set(&e->offline, p->offline, p->offline_count);
    for (int i = 0; e->by_logs && i < p->replicas_count; i++) {
        int32_t id = p->replicas[i];
        bool failed = election_has(&e->offline, id); /* a lower level did not mark it */
        if (is_member(e, id) && (failed || !partition_is_sure_of(p, id)))
            election_add(&e->unsure, id);
    }
}

/* With min.insync.replicas members in the ISR, the ELR is empty. Otherwise the members that left
 * the ISR join it, and those that came back leave it. Without a leader nothing is committed, so no
 * member is forgotten. */
static void settle_elr(struct election *e, const struct election_ids *left)
{
    if (e->isr.count >= e->min_isr && (e->leader >= 0 || !e->by_logs)) {
        e->elr.count = 0;
        return;
    }
    for (int i = 0; i < left->count; i++)
        election_add(&e->elr, left->items[i]);
    for (int i = 0; i < e->isr.count; i++)
        election_remove(&e->elr, e->isr.items[i]);
}

void election_set_isr(struct election *e, const int32_t *isr, int count)
{
    struct election_ids left = e->isr;
    for (int i = 0; i < count; i++)
        election_remove(&left, isr[i]);
    ids_set(&e->isr, isr, count);
    settle_elr(e, &left);
}

void election_doubt(struct election *e, int32_t node_id, bool all)
{
    if (!e->by_logs) {
        by_order_drop(e, node_id, all);
    } else if (is_member(e, node_id) && !MUTANT(MUTANT_UNCLEAN_STAYS)) {
        election_add(&e->unsure, node_id);
        /* The leader forgets what it knew about this follower. */
        e->bump_leader_epoch = e->leader >= 0 && !MUTANT(MUTANT_UNCLEAN_KEEPS_EPOCH);
    }
}

void election_set_offline(struct election *e, int32_t node_id, bool offline)
{
    if (!offline) {
        election_remove(&e->offline, node_id);
        return;
    }
    election_add(&e->offline, node_id);
    election_doubt(e, node_id, true);
}

void election_give_up(struct election *e, int32_t node_id)
{
    if (e->by_logs) {
        election_doubt(e, node_id, true);
        election_run(e);
        if (e->leader >= 0)
            election_remove(&e->elr, node_id);
        return;
    }
    if (e->leader == node_id)
        e->leader = -1;
    by_order_drop(e, node_id, true);
    if (election_has(&e->isr, node_id)) {
        by_order_without(e, node_id);
        return;
    }
    e->unclean_allowed = false; /* an unclean election could choose this same replica */
    election_run(e);
}

/* --- Choosing the leader --- */

bool election_is_able(const struct election *e, int32_t node_id)
{
    return node_id >= 0 && image_broker_active(e->img, node_id) &&
           !election_has(&e->offline, node_id) && !election_has(&e->unsure, node_id);
}

static bool is_able_in_isr(const struct election *e, int32_t node_id)
{
    return election_is_able(e, node_id) && election_has(&e->isr, node_id);
}

static int rank(const struct election *e, int32_t node_id)
{
    return demotion_rank(e->img, e->topic_id, e->index, node_id);
}

int32_t election_preferred(const struct election *e)
{
    int32_t id = e->p->replicas[0];
    bool well = demotion_of(e->img, e->topic_id, e->index, id) == DEMOTION_NONE;
    return well && is_able_in_isr(e, id) ? id : -1;
}

/* Returns `best`, unless one of these is able and has a better rank. Any is better than -1. */
static int32_t better_than(const struct election *e, int32_t best, const int32_t *among, int count)
{
    FOR_EACH (id, e->p->replicas, e->p->replicas_count)
        if (election_is_able(e, *id) && ids_contain(among, count, *id) &&
            (best < 0 || rank(e, *id) < rank(e, best)))
            best = *id;
    return best;
}

int32_t election_first_able(const struct election *e, const int32_t *among, int count)
{
    return better_than(e, -1, among, count);
}

/* When no other replica can lead, a leader that is shutting down goes on until it stops. */
static bool leaving_leader(const struct election *e)
{
    int32_t leader = e->p->leader;
    return image_broker_here(e->img, leader) && election_has(&e->isr, leader) &&
           !election_has(&e->offline, leader) && !election_has(&e->unsure, leader);
}

/* There is a leader. Unsure members leave the ISR, and with `all` those that are not able. A failed
 * replica also leaves the ELR, so that it may copy the leader's log anew. */
static void prune(struct election *e, bool all)
{
    struct election_ids kept = {0};
    for (int i = 0; i < e->isr.count; i++) {
        int32_t id = e->isr.items[i];
        if (all ? election_is_able(e, id) : !election_has(&e->unsure, id))
            election_add(&kept, id);
    }
    struct isr_facts facts = {e->img, e->p, e->topic_id, e->index, e->leader, e->wanted_isr};
    if (all)
        kept.count = demotion_thin_out(&facts, kept.items, kept.count);
    election_set_isr(e, kept.items, kept.count);
    for (int i = 0; e->by_logs && i < e->offline.count; i++)
        election_remove(&e->elr, e->offline.items[i]);
}

void election_force(struct election *e, int32_t node_id)
{
    bool in_isr = election_has(&e->isr, node_id), eligible = election_has(&e->elr, node_id);
    e->leader = node_id;
    if (in_isr)
        return;
    election_set_isr(e, &node_id, 1);
    if (eligible)
        return;
    e->unclean = true;
    e->elr.count = 0; /* records that only the other replicas have are given up */
}

/* Whether a member has reported the very same log as the new leader. */
static bool has_same_log(const struct election *e, const struct log_report *r,
                         const struct log_report *best)
{
    return is_member(e, r->node_id) && image_broker_active(e->img, r->node_id) &&
           log_report_is_usable(r) && log_report_is_usable(best) &&
           log_report_compare(r, best) == 0 && r->start_offset == best->start_offset;
}

/* The best log leads, and members with the same log are in sync with it at once. A member with less
 * stays eligible only if it has found no sign of a loss. */
static void elect_by_logs(struct election *e)
{
    const struct log_report *best = best_log(e->img, e->topic, e->index, false);
    if (best == nullptr && e->unclean_allowed) {
        best = best_log(e->img, e->topic, e->index, true);
        e->unclean = best != nullptr;
    }
    e->leader = best != nullptr ? best->node_id : -1;
    if (best == nullptr)
        return;
    struct election_ids isr = {0};
    for (int i = 0; i < e->p->replicas_count; i++) {
        const struct log_report *r = partition_find_report(e->p, e->p->replicas[i]);
        if (r == nullptr || (r != best && !has_same_log(e, r, best)))
            continue;
        election_add(&isr, r->node_id);
        election_remove(&e->unsure, r->node_id);
        election_remove(&e->offline, r->node_id); /* a damaged log continues with what is left */
    }
    election_set_isr(e, isr.items, isr.count);
    if (e->unclean)
        e->elr.count = 0;
    FOR_EACH (r, e->p->reports, e->p->reports_count)
        if (r->condition != LOG_WHOLE)
            election_remove(&e->elr, r->node_id);
    prune(e, true);
}

/* If followers get nothing from a replica, a better eligible one leads in its place. */
static int32_t or_eligible(const struct election *e, int32_t node_id)
{
    return demotion_fails_over(e->img, e->topic_id, e->index, node_id)
               ? better_than(e, node_id, e->elr.items, e->elr.count)
               : node_id;
}

/* Returns the able member of the ISR that shall lead now, a better eligible replica, or -1. */
static int32_t leader_choose(struct election *e)
{
    int32_t leader = is_able_in_isr(e, e->leader) ? e->leader : -1;
    int32_t best = better_than(e, leader, e->isr.items, e->isr.count);
    if (!demotion_hands_over(e->img, e->topic_id, e->index, leader, best))
        return or_eligible(e, best);
    e->successor = best;
    return leader;
}

/* Whether only a crash keeps a better eligible replica from replacing this one. */
static bool gives_way_to_logs(const struct election *e, int32_t node_id)
{
    struct election without_crashes = *e;
    without_crashes.unsure.count = 0;
    return or_eligible(&without_crashes, node_id) != node_id;
}

/* The logs are compared as if the leader were down. Returns false if all have reported, and that is
 * not enough. The leader is then still better than none. */
static bool elect_by_other_logs(struct election *e)
{
    e->unclean_allowed = false;
    elect_by_logs(e);
    FOR_EACH (id, e->p->replicas, e->p->replicas_count)
        if (best_log_awaits(e->img, e->topic, e->index, *id))
            return true;
    return e->leader >= 0;
}

void election_run(struct election *e)
{
    int32_t chosen = leader_choose(e);
    if (gives_way_to_logs(e, chosen) && elect_by_other_logs(e))
        return;
    if (chosen < 0 && !by_order_awaits_leader(e))
        chosen = election_first_able(e, e->elr.items, e->elr.count);
    if (chosen < 0 && leaving_leader(e)) {
        e->leader = e->p->leader;
        if (e->by_logs)
            prune(e, false);
        return;
    }
    if (chosen < 0 && e->by_logs) {
        elect_by_logs(e);
        return;
    }
    if (chosen < 0 && e->unclean_allowed)
        chosen = election_first_able(e, e->p->replicas, e->p->replicas_count);
    if (chosen < 0) {
        e->leader = -1;
        return;
    }
    election_force(e, chosen);
    prune(e, true);
}

/* --- The result --- */

/* The last leader is remembered only while there is none. */
static int32_t last_leader(const struct election *e)
{
    return e->leader >= 0 ? -1 : e->last_known_leader;
}

/* A demoted leader needs a better successor, and a move any. An election is only for a preferred
 * replica that is well. */
static int32_t successor_of(const struct election *e)
{
    int32_t id = e->successor;
    if (!is_able_in_isr(e, id))
        return -1;
    if (demotion_hands_over(e->img, e->topic_id, e->index, e->leader, id))
        return id;
    if (e->leader != e->p->leader)
        return -1;
    return id == election_preferred(e) || image_leader_moves_away(e->p) ? id : -1;
}

/* Only members are marked. They stand in the order of the replicas. */
static struct election_ids unsure_members(const struct election *e)
{
    struct election_ids out = {0};
    for (int i = 0; e->unsure.count > 0 && i < e->p->replicas_count; i++)
        if (election_has(&e->unsure, e->p->replicas[i]) && is_member(e, e->p->replicas[i]))
            election_add(&out, e->p->replicas[i]);
    return out;
}

bool election_changed(const struct election *e)
{
    const struct image_partition *p = e->p;
    struct election_ids unsure = unsure_members(e);
    return e->bump_leader_epoch || e->leader != p->leader || successor_of(e) != p->successor ||
           last_leader(e) != p->last_known_leader ||
           by_order_awaits_leader(e) != p->awaits_leader ||
           ids_differ(&e->isr, p->isr, p->isr_count) || ids_differ(&e->elr, p->elr, p->elr_count) ||
           ids_differ(&e->offline, p->offline, p->offline_count) ||
           ids_differ(&unsure, p->unsure, p->unsure_count);
}

void election_store(const struct election *e, struct image_partition *p)
{
    /* A failed check stops every node at the same entry, also after a restart. So it holds only
     * what an election decides whatever state it began with, and spares the lower levels. */
    CHECK(!e->by_logs || e->leader < 0 || e->leader == p->leader ||
          election_has(&e->isr, e->leader));
    struct election_ids unsure = unsure_members(e);
    if (e->leader != p->leader || e->bump_leader_epoch)
        p->leader_epoch++;
    p->partition_epoch++;
    p->successor = successor_of(e);
    p->leader = e->leader;
    p->awaits_leader = by_order_awaits_leader(e);
    p->last_known_leader = last_leader(e);
    ids_store(&e->isr, p->isr, &p->isr_count);
    ids_store(&e->elr, p->elr, &p->elr_count);
    ids_store(&e->offline, p->offline, &p->offline_count);
    ids_store(&unsure, p->unsure, &p->unsure_count);
    if (p->leader >= 0) /* the logs change again */
        image_partition_drop_reports(p, -1);
}
