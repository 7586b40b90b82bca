/* What keeps a disk from deleting (partition_holds.h). Features name their own holds. */
#include "broker/observe/why/why.h"

#include "replication/partition/partition_holds.h"

static void disk_tell(struct why *w, const struct node_facts_replica *r, int told[HOLDERS])
{
    static const char *const CAUSES[HOLDERS] = {
        [HOLDER_UPLOAD] = "they are not uploaded yet",
        [HOLDER_READ_BACK] = "it has not read them back from the store yet",
        [HOLDER_LOST] = "their object is missing or damaged, and is not uploaded again yet",
        [HOLDER_REPLICA] = "a replica that is not in sync needs them"};
    if (r == nullptr || (uint8_t)r->holder >= HOLDERS || CAUSES[r->holder] == nullptr ||
        told[r->holder]++ >= WHY_SHOWN)
        return;
    why_say(w, r->holder == HOLDER_LOST ? WHY_PROBLEM : WHY_FACT,
            "Broker %d keeps the %s of partition %d from offset %lld on, because %s.", r->node,
            r->holder == HOLDER_REPLICA ? "tombstones" : "records", r->partition,
            (long long)r->held_offset, CAUSES[r->holder]);
}

void why_holds(struct why *w, const struct why_span *s)
{
    int told[HOLDERS] = {0};
    for (int32_t i = s->first; i < s->end; i++)
        FOR_EACH (id, s->topic->partitions[i].replicas, s->topic->partitions[i].replicas_count)
            disk_tell(w, why_replica(w, s->topic, i, *id), told);
}
