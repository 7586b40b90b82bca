/* See partition_purges.h. */
#include "replication/partition/partition_purges.h"

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/log_parts.h"
#include "replication/log/log_purges.h"
#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_internal.h"

bool partition_may_purge(struct partition *p, int64_t now_ms, int64_t wait_ms)
{
    bool down = false, copying = p->role == PARTITION_NONE;
    for (int i = 0; i < p->state.replicas_count; i++) {
        if (partition_node_in(p->state.isr, p->state.isr_count, p->state.replicas[i]))
            continue;
        bool absent = (p->state.absent >> i & 1) != 0;
        down = down || absent;
        copying = copying || !absent;
    }
    if (down && !p->awaits_replica)
        p->awaited_since_ms = now_ms;
    p->awaits_replica = down;
    p->keeps_tombstones = copying || (down && now_ms - p->awaited_since_ms < wait_ms);
    return partition_hold(p, DELETE_TOMBSTONES).holder != HOLDER_REPLICA;
}

enum error_code purges_store(struct partition *p, int64_t end_offset)
{
    int err =
        log_purges(p->log).end_offset != end_offset ? log_purges_store(p->log, end_offset) : 0;
    return err != 0 ? log_disk_error(p->log, "note purged records", err) : ERR_NONE;
}

enum error_code purges_lead(struct partition *p)
{
    if (partition_is_mirrored(p)) /* the source has purged what this log has not copied yet */
        return ERR_NONE;
    return purges_store(p, MIN(log_purges(p->log).end_offset, log_end_offset(p->log)));
}

static bool is_same_copy(const struct partition *p, const struct fetched *answer,
                         struct log_purges purges)
{
    if (p->copy.leader_epoch != answer->leader_epoch)
        return p->copy.begun && MUTANT(MUTANT_COPY_OF_TWO_LEADERS);
    return p->copy.begun && p->copy.purges == purges.count;
}

static int64_t purged_below(const struct partition *p, struct log_purges purges)
{
    return MAX(purges.end_offset, log_purges(p->log).end_offset);
}

struct log_purges purges_of_refusal(const struct partition *p)
{
    return mirror_is_or_was(p) ? log_purges(p->log) : (struct log_purges){0};
}

static bool is_of_leader(const struct partition *p, const struct fetched *answer)
{
    return p->role == PARTITION_FOLLOWER && answer->leader_epoch == p->state.leader_epoch;
}

bool purges_begin_copy(const struct partition *p, const struct fetched *answer,
                       struct log_purges purges)
{
    bool tells = answer->records.size > 0 ||
                 (answer->diverging_epoch >= 0 && p->compare.step == COMPARE_EPOCHS);
    bool counts = is_of_leader(p, answer) && answer->error_code == ERR_NONE && tells;
    return counts && log_end_offset(p->log) < purged_below(p, purges) &&
           !is_same_copy(p, answer, purges) && !MUTANT(MUTANT_PURGES_IGNORED);
}

static bool is_copy_of_leader(const struct partition *p)
{
    return p->copy.begun && p->copy.leader_epoch == p->state.leader_epoch;
}

/* A member of the ISR may, and a copy of this leader may be joining it. An eligible replica can
 * have a copy from before the leader began anew, but has then noted other purges. */
static bool may_lead_with_this_copy(const struct partition *p, struct log_purges purges)
{
    return partition_node_in(p->state.isr, p->state.isr_count, p->node_id) ||
           is_copy_of_leader(p) ||
           (p->state.eligible && log_purges(p->log).end_offset == purges.end_offset);
}

static enum error_code begin_empty(struct partition *p, const struct fetched *answer,
                                   int64_t purged, struct partition_effects *fx)
{
    int64_t end = log_end_offset(p->log);
    struct cut cut = {CUT_LEADER_PURGED, .empties = true, .start_offset = answer->log_start_offset};
    /* Of records that only the store has, nothing but an open transaction can be stale here. */
    bool stored =
        end <= p->tier.end_offset && producers_first_open(log_producers(p->log)) == INT64_MAX;
    if (log_start_offset(p->log) >= end && (end <= answer->log_start_offset || stored))
        return ERR_NONE;
    if (cut_refusal(p, &cut) == nullptr)
        LOG_WARN("copying the log anew, because tombstones or markers that it lacks are gone",
                 "topic=%s partition=%d leader=%d end=%lld purged_below=%lld", p->topic, p->index,
                 p->state.leader, (long long)end, (long long)purged);
    return partition_cut(p, &cut, fx);
}

enum error_code purges_follow(struct partition *p, const struct fetched *answer,
                              struct log_purges purges, struct partition_effects *fx)
{
    int64_t end = log_end_offset(p->log), purged = purged_below(p, purges);
    if (is_of_leader(p, answer) && answer->error_code == ERR_OFFSET_OUT_OF_RANGE)
        return purges_store(p, purged);
    if (!purges_begin_copy(p, answer, purges))
        return ERR_NONE;
    enum error_code err = ERR_NONE;
    bool may_lead = may_lead_with_this_copy(p, purges);
    p->copy.begun = false;
    /* A mirror counts records as purged before it has them, and a copy keeps the count of a leader
     * that an unclean election has replaced. A replica that may lead lacks none of those that
     * count. The watermark proves that it still may, because its metadata may be old. */
    bool current = may_lead && end >= answer->high_watermark &&
                   (end >= purges.end_offset || mirror_is_or_was(p));
    if (!current)
        err = begin_empty(p, answer, purged, fx);
    if (err == ERR_NONE && !MUTANT(MUTANT_PURGES_NOT_INHERITED))
        err = purges_store(p, purges.end_offset);
    p->copy = (struct partition_copy){err == ERR_NONE, answer->leader_epoch, purges.count};
    return err;
}

enum error_code purges_after_cut(struct partition *p, const struct fetched *answer,
                                 struct partition_effects *fx)
{
    int64_t end = log_end_offset(p->log), purged = log_purges(p->log).end_offset;
    if (end >= purged || end <= log_start_offset(p->log) || is_copy_of_leader(p) ||
        partition_node_in(p->state.isr, p->state.isr_count, p->node_id))
        return ERR_NONE;
    return begin_empty(p, answer, purged, fx);
}
