/*
 * Decides where a restored log ends. Pure.
 *
 * Logs are copied after the metadata, so they have transactions that the metadata does not know.
 * One that is open would never end, and would block read_committed consumers. One that is committed
 * would lack its other partitions and its offsets. So the log is cut before them. What is cut off
 * was written after the metadata was taken. Logs without transactions stay whole.
 *
 * The state of queues is the other way round, like offsets: it must be older than every other log.
 * Otherwise a job is finished, and its result is missing. So it keeps only what is surely older.
 */
#pragma once

#include "coord/database/backup_file.h"
#include "proto/records.h"
#include "replication/copy/log_copy.h"

/* The caller sets the first six fields and zeroes the others. */
struct backup_cut {
    const struct backup_file *metadata;
    const struct backup_log *log;
    int64_t end_before; /* records below it are older than the metadata */
    bool same_node;     /* the log and the metadata are from one backup */
    bool was_paused;    /* no compaction began between the metadata and the copy of the log */
    /* Only a leader from this epoch on can have written below end_before after the metadata was
     * taken. 0: any can, because the metadata is a node's own, which may be old. */
    int32_t next_leader_epoch;
    struct map unknown; /* producers with an open transaction that no coordinator would end */
    struct map ended;   /* producers whose ending transaction has its marker here already */
    bool has_own;       /* of a former mirror: a batch came after the failover's markers */
    bool decided;
    bool keeps_later; /* a later transaction stays, because it is compacted */
    int64_t seen_bytes;
    int64_t bytes, end_offset; /* what is kept of the batches so far */
};

/* For a log of the node's backup `own`, with the metadata of the backup that began first. */
struct backup_cut cut_of(const struct backup_file *first, const struct backup_file *own,
                         const struct backup_log *log);
bool cut_is_of_queues(const struct backup_log *log);
/* Call this for each batch of the log, in order. written_ms is the time of its file. */
void cut_see(struct backup_cut *cut, const struct batch_header *h, int64_t written_ms);
/* The marker of an ending transaction may be before the log's first batch. The first function says
 * from which timestamp on to look for it; INT64_MAX: it does not matter. Show those batches to the
 * second one, before cut_see(). */
int64_t cut_looks_back_to_ms(const struct txn *t, const struct backup_log *log);
void cut_see_earlier(struct backup_cut *cut, const struct batch_header *h);
/* Whether compaction may have removed older values in favor of records that the cut removes. Those
 * keys would have no value left. */
bool cut_loses_keys(const struct backup_cut *cut, const struct log_copied *copied);
void cut_deinit(struct backup_cut *cut);
