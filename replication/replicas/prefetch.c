/*
 * With hundreds of busy partitions, a replica has left the processor's cache whenever it is needed
 * again. To wait for its parts one by one would cost more than the work on a small batch.
 */
#include "replication/log/log_owner.h"
#include "replication/partition/partition_internal.h"
#include "replication/replicas/replicas_internal.h"

static_assert(1 + LOG_PLACES == PREFETCH_PLACES, "one place is for the partition");

void replica_note_places(struct replica_entry *e)
{
    const struct partition *p = e->base.partition;
    size_t roles_size = offsetof(struct partition, followers) - offsetof(struct partition, log) +
                        (size_t)p->state.replicas_count * sizeof(*p->followers);
    uintptr_t found[PREFETCH_PLACES] = {prefetch_pack(&p->log, roles_size)};
    log_places(p->log, found + 1);
    prefetch_note(&e->places, found);
}

void replica_prefetch(const struct replica_entry *e)
{
    prefetch_place(prefetch_pack(e, offsetof(struct replica_entry, checkpointed)));
    prefetch_all(&e->places);
}
