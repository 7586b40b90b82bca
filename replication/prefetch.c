/*
 * With hundreds of busy partitions, a replica has left the processor's cache whenever it is needed
 * again. To wait for its parts one by one would cost more than the work on a small batch.
 */
#include "replication/log/log_internal.h"
#include "replication/partition/partition_internal.h"
#include "replication/replicas_internal.h"

#define PRODUCERS_MAX 4 /* of more, most would be fetched in vain */

void replica_note_places(struct replica_entry *e)
{
    const struct partition *p = e->base.partition;
    const struct log *log = p->log;
    const struct segment *seg = log_active(log);
    const struct map *producers = &log->producers.by_id;
    size_t listed = MIN(producers->entries_count, (size_t)PRODUCERS_MAX);
    size_t roles_size = offsetof(struct partition, followers) - offsetof(struct partition, log) +
                        (size_t)p->state.replicas_count * sizeof(*p->followers);
    const uintptr_t found[PLACES_MAX] = {
        place_pack(&p->log, roles_size),
        place_pack(log, offsetof(struct log, marks)),
        place_pack(&log->segments.items[log->segments.count - 1], 1),
        place_pack(seg, offsetof(struct segment, times)),
        place_pack(atomic_load(&seg->held), 1),
        place_pack(log->epochs.entries.items, 1),
        place_pack(producers->slots, 1),
        place_pack(producers->entries, listed * sizeof(*producers->entries)),
    };
    places_note(&e->places, found);
}

void replica_prefetch(const struct replica_entry *e)
{
    place_prefetch(place_pack(e, offsetof(struct replica_entry, checkpointed)));
    places_prefetch(&e->places);
}
