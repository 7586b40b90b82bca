/*
 * Compares a segment's indexes with its batches while the scrubber reads those, and builds wrong
 * ones again. The segment is pinned throughout.
 */
#pragma once

#include "replication/log/log_parts.h"

struct index_audit {
    struct segment *seg;
    struct audited_index {
        struct buffer bytes; /* all entries */
        int64_t count_stored, count;
        int64_t next; /* the first entry that was not compared yet */
    } offsets, times;
    VEC(struct aborted_txn) aborted;
    size_t next_aborted;
    struct map open; /* the producers with an open transaction in this segment */
    int64_t max_timestamp, noted_timestamp; /* of the batches so far; as the segment has it */
    bool wrong;                             /* the offset index or the time index */
    bool txns_wrong;
};

/* The log's lock is held. The caller passes the audit to index_audit_deinit(). */
void index_audit_init(struct index_audit *a, struct segment *seg);
void index_audit_deinit(struct index_audit *a);
/* These take no lock. index_audit_load() returns 0, or the -errno of a shortage. `batch` may be
 * empty unless it is a control batch. */
[[nodiscard]] int index_audit_load(struct index_audit *a);
void index_audit_batch(struct index_audit *a, int64_t position, const struct batch_header *h,
                       struct slice batch);
void index_audit_end(struct index_audit *a);

/* Writes the offset index and the time index of a closed segment's first `size` bytes under other
 * names. Takes no lock. *made gets them; the caller passes it to segment_unref(), also after an
 * error. 0 or -errno. */
[[nodiscard]] int index_rebuild(const struct segment *seg, int64_t size, int32_t interval_bytes,
                                struct segment **made);
/* Puts them into place. The log's lock is held. 0 or -errno. */
[[nodiscard]] int index_rebuild_swap(struct log *log, struct segment *seg,
                                     const struct segment *made);

/* Builds the producer state and the transaction indexes again, from this segment on. It reads all
 * headers from there. The log's lock is held. On a full disk the entries stay in memory. After an
 * error the log has failed. */
enum error_code log_replay_from(struct log *log, const struct segment *seg, int64_t now_ms);
/* Writes the entries of a closed segment that a full disk has left in memory, if there is room now.
 * The log's lock is held. After an error the log has failed. */
enum error_code log_finish_indexes(struct log *log, const struct segment *seg);
