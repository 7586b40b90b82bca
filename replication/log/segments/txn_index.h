/*
 * A segment's aborted transactions: <base>.txnindex, in Apache Kafka's format.
 *
 *   34 bytes each, big-endian:  version int16 = 0, producer id int64, first offset int64,
 *   last offset int64 (the marker's), last stable offset after it int64
 *
 * Entries are in the order of their markers. The file exists only if something was aborted. There
 * are few entries, so all of them are kept in memory, and each is written at once.
 *
 * Lock: the log's.
 */
#pragma once

#include "proto/base/vec.h"
#include "replication/log/files/fs.h"

struct aborted_txn {
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset; /* the marker's */
    int64_t last_stable_offset;
};

struct txn_index {
    const struct fs *fs;
    char *path;
    size_t count_stored; /* entries that are in the file */
    VEC(struct aborted_txn) entries;
};

/* Begins with an empty index, and does not touch the file. `path` is copied. */
void txn_index_init(struct txn_index *ix, const struct fs *fs, const char *path);
void txn_index_deinit(struct txn_index *ix);
/* Call this when the file was renamed. No other thread uses the index yet. */
void txn_index_rename(struct txn_index *ix, const char *path);

/* Reads what the file has; a missing file counts as empty. -EBADMSG: it cannot be the index of a
 * segment with these offsets. */
[[nodiscard]] int txn_index_load(struct txn_index *ix, int64_t base_offset, int64_t end_offset);
/* Adds an entry and writes it. 0, or -errno if it could not be written: the entry then stays in
 * memory. */
[[nodiscard]] int txn_index_append(struct txn_index *ix, struct aborted_txn txn);
/* Writes the entries that are only in memory; does not sync. */
[[nodiscard]] int txn_index_store(struct txn_index *ix);
/* Syncs the file, and with it the segment's summary, which alone can tell that the file was lost.
 * Takes no lock, because path and fs are constant. */
[[nodiscard]] int txn_index_sync(const struct txn_index *ix);
/* Removes the entries whose marker is at or above end_offset. */
[[nodiscard]] int txn_index_truncate(struct txn_index *ix, int64_t end_offset);
