/* Why partitions are offline, behind or moving, and why a topic keeps more than its retention. */
#include "broker/observe/why/why.h"

#include "broker/core/config/topic_settings.h"
#include "coord/image/demotion.h"
#include "coord/image/image_deleted.h"
#include "coord/image/min_isr.h"
#include "coord/image/move_end.h"
#include "coord/image/offline.h"
#include "proto/base/ids.h"
#include "proto/base/time_text.h"

constexpr int TRANSACTION_MS = 60000; /* the producers' default of transaction.timeout.ms */

static int64_t setting(const struct why *w, const struct why_span *s, const char *name)
{
    return topic_config_number(w->img, s->topic, name, w->settings);
}

/* How many offsets a follower lacks, or -1. */
static int64_t lag_of(const struct why *w, const struct image_topic *topic, int32_t index,
                      int32_t node)
{
    const struct node_facts_replica *follower = why_replica(w, topic, index, node);
    const struct node_facts_replica *leader =
        why_replica(w, topic, index, topic->partitions[index].leader);
    if (leader == nullptr || follower == nullptr)
        return -1;
    return MAX(leader->end_offset - MAX(follower->end_offset, leader->start_offset), 0);
}

/* Continues a sentence with why this replica is not in sync. */
static void replica_tell(struct why *w, const struct image_topic *topic, int32_t index, int32_t id)
{
    const struct image_partition *p = &topic->partitions[index];
    const struct image_broker *b = image_find_broker(w->img, id);
    int64_t lag = lag_of(w, topic, index, id);
    if (b == nullptr)
        why_more(w, " Broker %d is unregistered: millrace cluster drain moves its replicas.", id);
    else if (b->fenced || b->shutting_down)
        why_more(w, " Broker %d is %s, and catches up once it runs again.", id,
                 b->fenced ? "down" : "stopping");
    else if (verdict_doubt(w->verdict, id) != nullptr)
        why_more(w, " Broker %d does not answer.", id);
    else if (ids_contain(p->offline, p->offline_count, id))
        why_more(w, " The replica on broker %d has failed: see millrace why broker %d.", id, id);
    else if (demotion_of(w->img, topic->id, index, id) != DEMOTION_NONE)
        why_more(w, " The replica on broker %d is demoted: see millrace why broker %d.", id, id);
    else if (lag >= 0)
        why_more(w, " Broker %d still has to copy %s of partition %d.", id,
                 why_counted(w, lag, "record"), index);
    else
        why_more(w, " Broker %d is up, but did not report how far it is.", id);
}

static bool is_throttled(const struct image_topic *topic)
{
    return image_topic_config(topic, SLICE("leader.replication.throttled.replicas")).size > 0 ||
           image_topic_config(topic, SLICE("follower.replication.throttled.replicas")).size > 0;
}

/* Whether the move ends once all replicas that work have caught up. */
static bool move_goes_on(const struct image *img, const struct image_topic *topic, int32_t index)
{
    const struct image_partition *p = &topic->partitions[index];
    uint32_t working = 0;
    for (int i = 0; i < p->replicas_count; i++) {
        int32_t id = p->replicas[i];
        if (ids_contain(p->isr, p->isr_count, id) ||
            replica_standing(img, topic->id, index, p, id) < DEMOTION_STUCK)
            working |= 1u << i;
    }
    return p->leader >= 0 && move_may_end(img, p, min_isr_setting(img, topic), working);
}

void why_move(struct why *w, const struct image_topic *topic, int32_t index)
{
    const struct image_partition *p = &topic->partitions[index];
    bool stands = !move_goes_on(w->img, topic, index);
    why_say(w, stands ? WHY_PROBLEM : WHY_FACT, "The move of " SLICE_FMT "-%d %s.",
            SLICE_ARG(topic->name), index, stands ? "stands still" : "is under way");
    if (p->leader < 0) {
        why_more(w, " There is no leader to copy from.");
        return;
    }
    FOR_EACH (id, p->replicas, p->replicas_count)
        if (!ids_contain(p->isr, p->isr_count, *id) &&
            !ids_contain(p->removing, p->removing_count, *id))
            replica_tell(w, topic, index, *id);
    if (is_throttled(topic) &&
        visibility_allows(w->visibility, ACL_TOPIC, topic->name, ACL_DESCRIBE_CONFIGS))
        why_more(w, " The topic has a replication throttle.");
}

bool why_transaction(struct why *w, const struct image_topic *topic, int32_t index)
{
    const struct node_facts_replica *r =
        why_replica(w, topic, index, topic->partitions[index].leader);
    if (r == nullptr || r->txn_offset < 0 || r->txn_ms < 0 ||
        r->txn_ms > w->now_ms - TRANSACTION_MS)
        return false;
    why_say(w, WHY_PROBLEM,
            "Consumers with read_committed cannot read " SLICE_FMT "-%d beyond offset %lld.",
            SLICE_ARG(topic->name), index, (long long)r->txn_offset);
    if (visibility_allows(w->visibility, ACL_TOPIC, topic->name,
                          ACL_READ)) /* as for DescribeProducers */
        why_more(w, " Producer %lld has an open transaction there, whose first record is %s old.",
                 (long long)r->txn_producer, why_duration(w, w->now_ms - r->txn_ms));
    else
        why_more(w, " A producer has an open transaction there.");
    why_more(w, " millrace transaction can describe and abort it.");
    return true;
}

static void offline_tell(struct why *w, const struct why_span *s)
{
    int count = 0;
    for (int32_t i = s->first; i < s->end; i++) {
        struct buffer b = {0};
        if (s->topic->partitions[i].leader >= 0 || count++ >= WHY_SHOWN)
            continue;
        offline_explain(w->img, s->topic, i, &b);
        why_say(w, WHY_PROBLEM, "Partition %d has no leader, because " SLICE_FMT ".", i,
                SLICE_ARG(buffer_slice(&b)));
        buffer_deinit(&b);
    }
    if (count > WHY_SHOWN)
        why_say(w, WHY_PROBLEM, "In all, %d partitions have no leader.", count);
    if (count > 0)
        why_cite(w, (struct why_filter){"leader", .new_value = ""}, 1);
}

static void minimum_tell(struct why *w, const struct why_span *s)
{
    int64_t minimum = setting(w, s, "min.insync.replicas");
    int few = 0, never = 0;
    FOR_EACH (p, s->topic->partitions + s->first, s->end - s->first) {
        never += p->replicas_count < minimum;
        few += p->leader >= 0 &&
               p->isr_count < min_isr_of(w->img, minimum, p->replicas_count, p->adding_count);
    }
    if (never > 0)
        why_say(w, WHY_FACT,
                "min.insync.replicas is %lld, which exceeds the replication factor of %s. So "
                "acks=all keeps fewer copies than the setting asks for.",
                (long long)minimum, why_counted(w, never, "partition"));
    if (few > 0)
        why_say(w, WHY_PROBLEM,
                "Writes with acks=all to %s are refused, because fewer replicas "
                "are in sync than min.insync.replicas (%lld).",
                why_counted(w, few, "partition"), (long long)minimum);
}

/* One sentence for each broker that is missing in an ISR. */
static void behind_tell(struct why *w, const struct why_span *s)
{
    struct behind {
        int32_t id, count, worst;
    };
    struct map brokers = {0};
    for (int32_t i = s->first; i < s->end; i++) {
        const struct image_partition *p = &s->topic->partitions[i];
        if (p->leader < 0)
            continue;
        FOR_EACH (id, p->replicas, p->replicas_count) {
            if (ids_contain(p->isr, p->isr_count, *id) ||
                ids_contain(p->adding, p->adding_count, *id))
                continue;
            struct behind *b = map_find(&brokers, MAP_KEY(*id));
            if (b == nullptr) {
                b = arena_need(w->arena, sizeof(*b));
                *b = (struct behind){.id = *id, .worst = i};
                map_put(&brokers, MAP_KEY(*id), b);
            }
            b->count++;
            if (lag_of(w, s->topic, i, *id) > lag_of(w, s->topic, b->worst, *id))
                b->worst = i;
        }
    }
    MAP_FOR_EACH (entry, &brokers) {
        const struct behind *b = entry->value;
        why_say(w, WHY_PROBLEM, "Broker %d is not in sync in %s.", b->id,
                why_counted(w, b->count, "partition"));
        replica_tell(w, s->topic, b->worst, b->id);
        why_cite(w, (struct why_filter){"isr", .old_value = why_number(w, b->id)}, 1);
    }
    map_deinit(&brokers);
}

static void moves_tell(struct why *w, const struct why_span *s)
{
    int count = 0;
    for (int32_t i = s->first; i < s->end; i++) {
        const struct image_partition *p = &s->topic->partitions[i];
        if (p->adding_count + p->removing_count > 0 && count++ < WHY_SHOWN)
            why_move(w, s->topic, i);
    }
    if (count > WHY_SHOWN)
        why_say(w, WHY_FACT, "In all, %d partitions are moving.", count);
}

static void retention_tell(struct why *w, const struct why_span *s)
{
    int64_t ms = setting(w, s, "retention.ms"), bytes = setting(w, s, "retention.bytes");
    int64_t oldest_ms = w->now_ms, size = 0;
    for (int32_t i = s->first; i < s->end; i++) {
        const struct node_facts_replica *r =
            why_replica(w, s->topic, i, s->topic->partitions[i].leader);
        size += r != nullptr ? r->size_bytes : 0;
        if (r != nullptr && r->oldest_ms >= 0)
            oldest_ms = MIN(oldest_ms, r->oldest_ms);
    }
    bool old = ms >= 0 && w->now_ms - oldest_ms > ms, large = bytes >= 0 && size > bytes;
    if ((old || large) &&
        !topic_config_list_has(w->img, s->topic, "cleanup.policy", "delete", w->settings)) {
        why_say(w, WHY_FACT,
                "It keeps more than its retention, because cleanup.policy does not "
                "include delete.");
        return;
    }
    int64_t restored_ms = w->now_ms - topic_retention_from_ms(w->img, s->topic);
    if (old && restored_ms <= ms)
        why_say(w, WHY_FACT,
                "It keeps older records, because it was restored %s ago. Its retention.ms of %s "
                "counts from then (retention.from.ms).",
                why_duration(w, MAX(restored_ms, 0)), why_duration(w, ms));
    else if (old)
        why_say(w, WHY_FACT,
                "It has a record that is %s old, although retention.ms is %s. A segment is "
                "deleted at the first check after its newest record is that old. A segment "
                "takes records for up to %s (segment.ms).",
                why_duration(w, w->now_ms - oldest_ms), why_duration(w, ms),
                why_duration(w, setting(w, s, "segment.ms")));
    if (large)
        why_say(w, WHY_FACT,
                "It has %lld bytes, although retention.bytes is %lld. That limit is for each "
                "partition, and only whole segments of up to %lld bytes (segment.bytes) "
                "are deleted.",
                (long long)size, (long long)bytes, (long long)setting(w, s, "segment.bytes"));
}

/* Whether it is about a replica of these partitions, or about the way between two. */
static bool concerns(const struct why *w, const struct why_span *s, const struct cause_row *row)
{
    for (int32_t i = s->first; i < s->end; i++) {
        const struct image_partition *p = &s->topic->partitions[i];
        if (ids_contain(p->replicas, p->replicas_count, row->node) &&
            (row->peer < 0 || ids_contain(p->replicas, p->replicas_count, row->peer)) &&
            (!cause_is_demotion(row) ||
             demotion_of(w->img, s->topic->id, i, row->node) != DEMOTION_NONE))
            return true;
    }
    return false;
}

static void state_tell(struct why *w, const struct why_span *s)
{
    size_t before = w->reasons.count;
    offline_tell(w, s);
    behind_tell(w, s);
    moves_tell(w, s);
    bool well = w->reasons.count == before && verdict_is_current(w->verdict);
    if (well && s->end - s->first == 1)
        why_say(w, WHY_FACT, "Broker %d leads partition %d, and all replicas are in sync.",
                s->topic->partitions[s->first].leader, s->first);
    else if (well)
        why_say(w, WHY_FACT, "All %d partitions have a leader, and all replicas are in sync.",
                s->end);
    FOR_EACH (row, w->causes.rows, w->causes.count) {
        if (concerns(w, s, row))
            why_cause(w, row);
    }
    for (int32_t i = s->first, told = 0; i < s->end && told < WHY_SHOWN; i++)
        told += why_transaction(w, s->topic, i);
    if (w->settings != nullptr)
        minimum_tell(w, s);
    bool told = false;
    FOR_EACH_HOOK (i, explain_storage)
        told = SUBSYSTEMS[i]->explain_storage(w, s) || told;
    if (!told && w->settings != nullptr)
        retention_tell(w, s);
    why_holds(w, s);
}

static void deleted_tell(struct why *w, struct slice name)
{
    char until[32];
    int count;
    int64_t until_ms = 0;
    const struct deleted_topic *rows = image_deleted_topics(w->img, &count);
    FOR_EACH (row, rows, count)
        if (slice_equal(row->name, name))
            until_ms = MAX(until_ms, row->until_ms);
    time_text(until_ms, until);
    if (until_ms > 0)
        why_say(w, WHY_FACT,
                "A deleted topic of this name is kept until %s. See millrace topic undelete.",
                until);
}

enum error_code why_topic(struct why *w, struct slice name, int32_t partition)
{
    const struct image_topic *topic = image_find_topic(w->img, name);
    if (topic != nullptr ? partition >= topic->partitions_count : w->events_count == 0)
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (topic == nullptr) {
        why_say(w, WHY_PROBLEM, "The topic does not exist any more.");
        why_cite(w, (struct why_filter){.kinds = "topic"}, 2);
        deleted_tell(w, name);
        return ERR_NONE;
    }
    struct why_span s = {topic, MAX(partition, 0),
                         partition < 0 ? topic->partitions_count : partition + 1};
    state_tell(w, &s);
    FOR_EACH_HOOK (i, explain_topic)
        SUBSYSTEMS[i]->explain_topic(w, &s);
    why_history(w, "These were the last changes of leaders and replicas.",
                (struct why_filter){.kinds = "leader,isr,move"}, 6);
    why_history(w, "These were the last changes of the topic.",
                (struct why_filter){.kinds = "topic,config"}, 3);
    return ERR_NONE;
}
