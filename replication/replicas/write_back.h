/*
 * Appends that no commit waits for are background work: those of a follower that catches up, and
 * those of a topic with write.caching. A thread of the log folder writes them out in pieces
 * (disk/pieces.h). Otherwise a flush, or the kernel, would give them to the disk all at once.
 *
 * The follower's flush begins when little is left to write. Until then it tells no new position, so
 * its leader sends no more than the stream's window. Nothing here makes a record durable.
 *
 * The replica's lock is held, and it has a partition.
 */
#pragma once

#include "replication/disk/disk_budget.h"

struct log;
struct replica_entry;

/* Guarded by the replica's lock. */
struct write_back {
    bool queued;
    bool owes_flush;    /* it was deferred */
    int64_t written_ms; /* when the last write-out began */
    int32_t step;       /* of the active segment's size, at the last look after an append */
    struct disk_budget_catch_up catch_up;
};

/* A follower has appended what it has fetched. */
void write_back_fetched(struct replica_entry *e, int64_t leader_watermark);
/* Whether a flush has to wait. It is queued again later. The replica may lack its partition. */
bool write_back_defers(struct replica_entry *e);
/* Whether much of the next flush is written out, so that the journal would only repeat it. */
bool write_back_has_written(const struct log *log);
/* These two are for write.caching. The second returns whether it needs another tick. */
void write_back_appended(struct replica_entry *e);
bool write_back_tick(struct replica_entry *e, int64_t now_ms);
