/* Explains why a partition has no leader. */
#include "coord/image/offline.h"

#include "coord/image/image_internal.h"
#include "coord/image/level.h"
#include "proto/base/vec.h"

static const char *member_state(const struct image *img, const struct image_partition *p,
                                int32_t node_id)
{
    const struct image_broker *b = image_find_broker(img, node_id);
    if (b == NULL)
        return "unregistered";
    if (b->fenced)
        return "down";
    if (b->shutting_down)
        return "stopping";
    return p->awaits_leader && image_replica_able(img, p, node_id)
               ? "up, waiting for the last leader"
               : "up, but this replica is offline";
}

/* Prints members like "3 (down), 4 (unregistered)". Returns how many of them are registered and
 * down. */
static int members_print(const struct image *img, const struct image_partition *p, bool eligible,
                         const char *before, struct buffer *out)
{
    int down = 0;
    const int32_t *ids = eligible ? p->elr : p->isr;
    for (int i = 0; i < (eligible ? p->elr_count : p->isr_count); i++) {
        const struct image_broker *b = image_find_broker(img, ids[i]);
        down += b != NULL && b->fenced;
        buffer_printf(out, "%s%d (%s)", i == 0 ? before : ", ", ids[i],
                      member_state(img, p, ids[i]));
    }
    return down;
}

void offline_explain(const struct image *img, const struct image_partition *p, struct buffer *out)
{
    int down = members_print(img, p, false, "all committed records are on broker ", out);
    down += members_print(img, p, true, " and, as eligible replicas, on ", out);
    buffer_printf(out,
                  down > 0 ? ": it comes back when %s starts" : ": %s does not come back by itself",
                  down > 0 ? (down > 1 ? "one of them" : "that one") : "it");
    const char *before = "; or it comes back without some records, by an unclean election of ";
    for (int i = 0; i < p->replicas_count; i++) {
        int32_t id = p->replicas[i];
        if (!image_replica_able(img, p, id) || ids_contain(p->isr, p->isr_count, id))
            continue;
        buffer_printf(out, "%s%d", before, id);
        before = " or ";
    }
}

/* Below LEVEL_OFFLINE_REPLICAS the metadata does not say which replicas failed. But it does say
 * whether the cluster still relies on this one, and a report ends that. The last replica in sync
 * stays in the ISR even after a report, so it does not count. */
static bool is_counted_on(const struct image_partition *p, int32_t node_id)
{
    bool member =
        ids_contain(p->isr, p->isr_count, node_id) || ids_contain(p->elr, p->elr_count, node_id);
    return p->leader == node_id || p->last_known_leader == node_id ||
           (member && p->isr_count + p->elr_count > 1);
}

enum offline_news offline_news(const struct image *img, const struct image_partition *p,
                               int32_t node_id, bool works)
{
    if (level_of(img) < LEVEL_OFFLINE_REPLICAS)
        return !works && is_counted_on(p, node_id) ? OFFLINE_FAILED : OFFLINE_KNOWN;
    if (works != ids_contain(p->offline, p->offline_count, node_id))
        return OFFLINE_KNOWN;
    return works ? OFFLINE_RETURNED : OFFLINE_FAILED;
}
