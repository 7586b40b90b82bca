/* What the events and `why` say about tiered storage. */
#include "broker/features/tier/tiers_internal.h"
#include "broker/observe/why/why.h"
#include "coord/image/image_tier.h"

const struct log_rule TIER_LOG_EVENTS[] = {
    {"the store fails", "disk", "broker", .details = "it cannot use the store of tiered topics",
     .reason = "{reason}"},
    {"the store works again", "disk", "broker",
     .details = "the store of tiered topics works again"},
    {"a copy of this cluster uses the same store", "disk", "broker",
     .details = "a copy of this cluster uses its store, so neither deletes anything there"},
    {"the store refuses to delete", "disk", "broker",
     .details = "it cannot delete in the store of tiered topics", .reason = "{reason}"},
    {"another cluster uses the store", "disk", "broker",
     .details = "another cluster uses the store of tiered topics", .reason = "{reason}"},
    {"the store has lost records of restore points", "disk", "broker",
     .details = "the store has lost records of restore points, and gets them again"},
    {"the store has lost records that this disk has", "disk", "topic", "{topic}",
     .details = "the store has lost the offsets from {offset} to below {end} of partition "
                "{partition}; a disk keeps its copy",
     .reason = "{reason}"},
    {"could not read from the store", "disk", "broker", .details = "it cannot read {key}",
     .reason = "{reason}"},
    {"records are neither in the store nor on the leader's disk", "disk", "topic", "{topic}",
     .details = "partition {partition} has lost the offsets from {offset} to below {end}"},
    {0},
};

void tier_replica_facts(void *tiers, struct node_facts_replica *out)
{
    struct tiers_partition p;
    struct tiers_status s;
    if (!tiers_partition(tiers, out->topic_id, out->partition, &p) || !tiers_status(tiers, &s))
        return;
    out->unsent_bytes = p.lag_bytes;
    out->store_fails = p.failing || s.failing_ms >= 0 || s.reads_failing_ms >= 0;
}

/* Continues the sentence with the replicas that do not have all of the head. */
static void lacking_tell(struct why *w, const struct image_topic *topic, int32_t index)
{
    const struct image_partition *p = &topic->partitions[index];
    FOR_EACH (id, p->replicas, p->replicas_count) {
        const struct node_facts_replica *r = why_replica(w, topic, index, *id);
        if (r == nullptr)
            why_more(w, " Broker %d is away.", *id);
        else if (r->local_start > p->tier->start_offset)
            why_more(w, " The disk of broker %d%s begins at offset %lld.", *id,
                     *id == p->leader ? ", which leads," : "", (long long)r->local_start);
    }
}

static void leaving_tell(struct why *w, const struct why_span *s)
{
    int count = 0;
    for (int32_t i = s->first; i < s->end; i++) {
        const struct image_tier *head = s->topic->partitions[i].tier;
        if (!image_tier_has_records(head) || count++ >= WHY_SHOWN)
            continue;
        why_say(w, WHY_FACT,
                "Its tier is switched off, but partition %d needs the store until each replica "
                "has the records from offset %lld on.",
                i, (long long)head->start_offset);
        lacking_tell(w, s->topic, i);
    }
    if (count > 0)
        why_more(w, " Followers copy them from a leader that has them. To give them up, lower "
                    "local.retention.ms.");
}

bool why_tier(struct why *w, const struct why_span *s)
{
    if (!image_topic_is_tiered(w->img, s->topic)) {
        leaving_tell(w, s);
        return false;
    }
    int64_t stored = 0, unsent = 0;
    int32_t failing = 0, broker = -1;
    for (int32_t i = s->first; i < s->end; i++) {
        const struct image_partition *p = &s->topic->partitions[i];
        const struct node_facts_replica *r = why_replica(w, s->topic, i, p->leader);
        stored += p->tier != nullptr ? p->tier->bytes : 0;
        unsent += r != nullptr ? r->unsent_bytes : 0;
        if (r != nullptr && r->store_fails && failing++ == 0)
            broker = p->leader;
    }
    why_say(w, WHY_FACT, "It is tiered. The store has %lld bytes, and %lld are not uploaded.",
            (long long)stored, (long long)unsent);
    if (failing > 0)
        why_say(w, WHY_PROBLEM,
                "The store fails for the leader of %s: see millrace why broker %d. Records stay "
                "on the disks until they are uploaded, and consumers of older ones may have to "
                "wait.",
                why_counted(w, failing, "partition"), broker);
    return true;
}
