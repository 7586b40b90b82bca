/* Chooses a leader by the reports of logs. */
#include "coord/image/best_log.h"

#include "coord/image/demotion.h"
#include "coord/image/image_internal.h"
#include "proto/base/mutant.h"

struct tally {
    const struct log_report *member; /* the best usable log of a member; NULL: none */
    int reported;                    /* replicas */
    int awaited;                     /* running replicas without a report */
    int missing;                     /* members without a report */
    int witnesses;                   /* members that are not known to have lost records */
    bool whole;                      /* one of them has no sign of damage either */
};

bool partition_has_member(const struct image_partition *p, int32_t node_id)
{
    return ids_contain(p->isr, p->isr_count, node_id) || ids_contain(p->elr, p->elr_count, node_id);
}

bool partition_is_sure_of(const struct image_partition *p, int32_t node_id)
{
    /* awaits_leader is left from a lower level, at which all members had crashed. */
    return partition_has_member(p, node_id) && !p->awaits_leader &&
           !ids_contain(p->unsure, p->unsure_count, node_id);
}

const struct log_report *partition_find_report(const struct image_partition *p, int32_t node_id)
{
    for (int i = 0; i < p->reports_count; i++)
        if (p->reports[i].node_id == node_id)
            return &p->reports[i];
    return nullptr;
}

/* A report counts only while its broker is able to lead. */
static const struct log_report *counted(const struct image *img, const struct image_partition *p,
                                        int32_t node_id)
{
    return image_broker_active(img, node_id) ? partition_find_report(p, node_id) : nullptr;
}

static bool sends_no_report(const struct image *img, const struct image_topic *topic, int32_t index,
                            int32_t node_id)
{
    return demotion_fails_over(img, topic->id, index, node_id) &&
           (broker_is_stuck(img, node_id) ||
            partition_is_sure_of(&topic->partitions[index], node_id));
}

bool best_log_awaits(const struct image *img, const struct image_topic *topic, int32_t index,
                     int32_t node_id)
{
    const struct image_partition *p = &topic->partitions[index];
    const struct image_broker *b = image_find_broker(img, node_id);
    bool runs = b != nullptr && (b->starting || image_broker_active(img, node_id));
    return runs && !sends_no_report(img, topic, index, node_id) &&
           counted(img, p, node_id) == nullptr;
}

/* Of two logs with the same end, the one that begins earlier has lost nothing. */
static bool is_better(const struct log_report *a, const struct log_report *b)
{
    if (b == nullptr || MUTANT(MUTANT_LOGS_NOT_COMPARED))
        return b == nullptr;
    int order = log_report_compare(a, b);
    if (order == 0 && log_report_is_usable(a) != log_report_is_usable(b))
        return log_report_is_usable(a);
    return order > 0 || (order == 0 && a->start_offset < b->start_offset);
}

static struct tally tally_of(const struct image *img, const struct image_topic *topic,
                             int32_t index)
{
    const struct image_partition *p = &topic->partitions[index];
    struct tally t = {0};
    for (int i = 0; i < p->replicas_count; i++) {
        int32_t id = p->replicas[i];
        const struct log_report *r = counted(img, p, id);
        t.reported += r != nullptr;
        t.awaited += best_log_awaits(img, topic, index, id);
        if (!partition_has_member(p, id))
            continue;
        /* An unregistered broker does not come back by itself. */
        t.missing += r == nullptr && image_find_broker(img, id) != nullptr;
        if (r == nullptr || !log_report_is_usable(r))
            continue;
        t.witnesses += r->condition != LOG_UNSYNCED;
        t.whole = t.whole || r->condition == LOG_WHOLE;
        if (is_better(r, t.member))
            t.member = r;
    }
    return t;
}

static bool is_enough(const struct tally *t, const struct image_partition *p)
{
    bool most = 2 * t->reported > p->replicas_count;
    /* What the last replica in sync has lost may still be on those that left before it. */
    bool suspect = t->member->condition == LOG_DOUBTFUL && !t->whole;
    return t->missing == 0 ? most || !suspect : most && t->whole;
}

/* The best log of all that have everything of `least` (NULL: nothing is required). */
static const struct log_report *best_of_all(const struct image *img,
                                            const struct image_partition *p,
                                            const struct log_report *least, bool damaged_too)
{
    const struct log_report *best = least;
    for (int i = 0; i < p->replicas_count; i++) {
        const struct log_report *r = counted(img, p, p->replicas[i]);
        if (r == nullptr || r->condition == LOG_UNREADABLE ||
            (r->condition == LOG_DAMAGED && !damaged_too))
            continue;
        if ((least == nullptr || log_report_extends(r, least)) && is_better(r, best))
            best = r;
    }
    return best;
}

const struct log_report *best_log(const struct image *img, const struct image_topic *topic,
                                  int32_t index, bool unclean)
{
    const struct image_partition *p = &topic->partitions[index];
    struct tally t = tally_of(img, topic, index);
    bool two = t.witnesses >= (MUTANT(MUTANT_ONE_REPORT_IS_ENOUGH) ? 1 : 2);
    if (two && t.whole)
        return t.member;
    if (t.awaited > 0)
        return nullptr;
    if (t.member != nullptr && (two || is_enough(&t, p))) {
        const struct log_report *best = best_of_all(img, p, t.member, false);
        /* It may have missed a deletion of records. A member that is down could tell. */
        if (best->start_offset >= t.member->start_offset || t.missing == 0)
            return best;
    }
    return unclean ? best_of_all(img, p, t.member, true) : nullptr;
}
