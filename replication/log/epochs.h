/*
 * The leader epochs of a log and their start offsets (KIP-101), in the file
 * leader-epoch-checkpoint:
 *
 *   0                  version
 *   2                  entries
 *   0 0                epoch, start offset
 *   3 6400
 *
 * Epochs always ascend, and start offsets never descend. An epoch may have no records, or none yet.
 * Its entry is kept, so that followers get the right answer about it.
 *
 * A truncation at the end is on disk when the call returns; after an error nothing has changed. A
 * truncation at the start is only done in memory, because older epochs in the file do no harm.
 * While a log has never had a record, its epochs are kept only in memory, until epochs_settle().
 *
 * Lock: the log's.
 */
#pragma once

#include "proto/base/vec.h"
#include "proto/records.h"
#include "replication/log/files/fs.h"

struct epoch_entry {
    int32_t epoch;
    int64_t start_offset;
};

struct epochs {
    const struct fs *fs;
    char *path;
    VEC(struct epoch_entry) entries;
    bool deferred; /* changes stay in memory, because the log has no records yet */
};

/* `path` is copied. */
void epochs_init(struct epochs *e, const struct fs *fs, const char *path);
void epochs_deinit(struct epochs *e);

/* Reads the file. After -ENOENT and -EBADMSG there are no entries. */
[[nodiscard]] int epochs_load(struct epochs *e);
/* Writes all entries durably. */
[[nodiscard]] int epochs_store(const struct epochs *e);

/* Writes all entries, but does not sync. */
[[nodiscard]] int epochs_put(const struct epochs *e);

/* Writes all entries without a sync, and ends `deferred`: every later change is durable. */
[[nodiscard]] int epochs_settle(struct epochs *e);

/* Notes in memory that `epoch` begins at start_offset, unless it has begun before. Entries that
 * contradict it are removed: later epochs, later starts, and epochs without records at the same
 * start. The caller then calls epochs_store() or epochs_put(). Returns false if `epoch` is the
 * latest one already. */
bool epochs_note(struct epochs *e, int32_t epoch, int64_t start_offset);

/* Removes the entries that start at or above end_offset. */
[[nodiscard]] int epochs_truncate_end(struct epochs *e, int64_t end_offset);
/* Removes, in memory, the epochs that lie wholly below start_offset. The epoch that contains
 * start_offset now starts there. */
void epochs_truncate_start(struct epochs *e, int64_t start_offset);
[[nodiscard]] int epochs_clear(struct epochs *e);

/* Returns the latest epoch; -1 if there is none. */
int32_t epochs_latest(const struct epochs *e, int64_t *start_offset);
/* Returns the epoch of the record at `offset`; -1 if it is unknown. */
int32_t epochs_at(const struct epochs *e, int64_t offset);
/* Whether the batch's epoch is not the one that is noted for it. Nothing is known about batches
 * below the log start, and those of old clients have no epoch. */
bool epochs_contradict(const struct epochs *e, int64_t start_offset, const struct batch_header *h);
/* Whether an epoch begins inside the batch and above the log start, which no true one does. */
bool epochs_split(const struct epochs *e, int64_t start_offset, const struct batch_header *h);
/* Returns the largest epoch <= `asked` and its end offset, which is log_end_offset for the latest
 * epoch. Both are -1 if there is none. */
void epochs_end(const struct epochs *e, int32_t asked, int64_t log_end_offset, int32_t *epoch,
                int64_t *end_offset);
/* Returns the offset at which the first known epoch begins; -1 if there is none. */
int64_t epochs_begin(const struct epochs *e);
