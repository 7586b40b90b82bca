/* Explains why a partition has no leader. */
#include "coord/image/offline.h"

#include "coord/image/best_log.h"
#include "coord/image/image_internal.h"
#include "proto/base/vec.h"

static const char *member_state(const struct image *img, int32_t node_id)
{
    const struct image_broker *b = image_find_broker(img, node_id);
    if (b == nullptr)
        return "unregistered";
    if (b->fenced)
        return "down";
    if (b->shutting_down)
        return "stopping";
    return "up, but this replica is offline";
}

/* Prints a replica like "2 (down)" or "3 (damaged, up to offset 1000)". */
static void replica_print(const struct image *img, const struct image_topic *topic, int32_t index,
                          int32_t node_id, struct buffer *out)
{
    const struct image_partition *p = &topic->partitions[index];
    const struct image_broker *b = image_find_broker(img, node_id);
    const struct log_report *r = partition_find_report(p, node_id);
    buffer_printf(out, "%d (", node_id);
    if (best_log_awaits(img, topic, index, node_id))
        buffer_printf(out, "%s", b->starting ? "starting" : "reading its log");
    else if (!image_broker_active(img, node_id))
        buffer_printf(out, "%s", member_state(img, node_id));
    else if (r == nullptr)
        buffer_printf(out, "demoted");
    else if (r->condition == LOG_UNREADABLE)
        buffer_printf(out, "it cannot read its log");
    else
        buffer_printf(out, "%sup to offset %lld",
                      r->condition == LOG_DAMAGED ? "damaged, "
                      : r->condition == LOG_WHOLE ? ""
                                                  : "may have lost records, ",
                      (long long)r->end_offset);
    buffer_printf(out, ")");
}

/* No report is awaited any more. So a running broker without one counts as down (best_log.h). */
static bool is_down(const struct image *img, const struct image_topic *topic, int32_t index,
                    int32_t node_id)
{
    const struct image_partition *p = &topic->partitions[index];
    return image_find_broker(img, node_id) != nullptr &&
           (!image_broker_active(img, node_id) || partition_find_report(p, node_id) == nullptr);
}

static bool is_down_member(const struct image *img, const struct image_topic *topic, int32_t index,
                           int32_t node_id)
{
    return partition_has_member(&topic->partitions[index], node_id) &&
           is_down(img, topic, index, node_id);
}

static bool a_member_can_lead(const struct image *img, const struct image_partition *p)
{
    FOR_EACH (r, p->reports, p->reports_count)
        if (partition_has_member(p, r->node_id) && image_broker_active(img, r->node_id) &&
            log_report_is_usable(r))
            return true;
    return false;
}

/* Prints the brokers that the partition waits for, and returns their number. */
static int awaited_print(const struct image *img, const struct image_topic *topic, int32_t index,
                         bool (*awaits)(const struct image *, const struct image_topic *,
                                        int32_t index, int32_t node_id),
                         struct buffer *out)
{
    const struct image_partition *p = &topic->partitions[index];
    int count = 0;
    for (int i = 0; i < p->replicas_count; i++) {
        int32_t id = p->replicas[i];
        if (awaits(img, topic, index, id))
            buffer_printf(out, "%s%d", count++ == 0 ? ": it waits for broker " : ", ", id);
    }
    return count;
}

void offline_explain(const struct image *img, const struct image_topic *topic, int32_t index,
                     struct buffer *out)
{
    const struct image_partition *p = &topic->partitions[index];
    const char *before = "the replicas in sync were on broker ";
    for (int i = 0; i < p->replicas_count; i++) {
        if (!partition_has_member(p, p->replicas[i]))
            continue;
        buffer_printf(out, "%s", before);
        replica_print(img, topic, index, p->replicas[i], out);
        before = ", ";
    }
    /* Running brokers come first, because nothing is decided without them. */
    if (awaited_print(img, topic, index, best_log_awaits, out) == 0 &&
        awaited_print(img, topic, index, is_down_member, out) == 0 &&
        (!a_member_can_lead(img, p) || awaited_print(img, topic, index, is_down, out) == 0))
        buffer_printf(out, ": it does not recover automatically");
    const struct log_report *best = best_log(img, topic, index, true);
    if (best != nullptr)
        buffer_printf(out,
                      "; an unclean election continues with broker %d at offset %lld, and may "
                      "lose records",
                      best->node_id, (long long)best->end_offset);
}

bool offline_wants_report(const struct image_partition *p, int32_t node_id, bool works)
{
    return p->leader < 0 && ids_contain(p->replicas, p->replicas_count, node_id) &&
           partition_find_report(p, node_id) == nullptr &&
           offline_news(p, node_id, works) == OFFLINE_KNOWN &&
           !(works && partition_is_sure_of(p, node_id));
}

enum offline_news offline_news(const struct image_partition *p, int32_t node_id, bool works)
{
    if (works != ids_contain(p->offline, p->offline_count, node_id))
        return OFFLINE_KNOWN;
    return works ? OFFLINE_RETURNED : OFFLINE_FAILED;
}
