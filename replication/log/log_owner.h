/*
 * What only the owner of a log does with it: checkpoints, repairs, and moves to another disk. The
 * owner is ../replicas/.
 *
 * Lock: the partition's, unless a comment says otherwise.
 */
#pragma once

#include "replication/log/log_parts.h"

const struct fs *log_fs(const struct log *log);
const char *log_folder(const struct log *log);
const struct log_config *log_config_of(const struct log *log);

/* Whether opening it has rebuilt no index, and it has a producer snapshot at its end. After a clean
 * stop, such a log needs no log_checkpoint() until it changes. */
bool log_is_checkpointed(const struct log *log);
/* The segment that was deleted last, while its files are still there; else NULL. */
const struct segment *log_last_deleted(const struct log *log);

bool log_is_compacting(const struct log *log);
/* How often compaction has replaced segments since the log was opened. */
uint64_t log_swaps(const struct log *log);
/* No compaction begins before this monotonic time, so that replicas can be compared. */
void log_pause_compaction(struct log *log, int64_t until_ms);
/* Compaction gives up on a damaged log. Call this after a repair. */
void log_retry_compaction(struct log *log);

constexpr int LOG_PLACES = 7;
/* Where the parts that an append needs are in memory, for proto/base/prefetch.h. */
void log_places(const struct log *log, uintptr_t places[LOG_PLACES]);

/* Closes the active segment and begins the next one at base_offset (>= the log's end). */
enum error_code log_roll(struct log *log, int64_t base_offset, int64_t now_ms);
/* Makes the name and the small files of a fresh log's folder durable, which is necessary before its
 * first batch counts. The sync of the first segment makes the folder's content durable. Needs no
 * lock. 0 or -errno. */
[[nodiscard]] int log_sync_folder(const struct log *log);
/* Returns the recovery point for a checkpoint: everything below it is on disk. */
int64_t log_tell_recovery_point(struct log *log);
/* Notes that these checkpoints are on disk. No truncation before them needs a note any more. */
void log_recovery_point_stored(struct log *log);
/* The highest cleaned offset that the files may have. It is for log_restore() in this process. */
int64_t log_stored_cleaned_offset(const struct log *log);
/* Corrects a stored start or cleaned offset that is above the log's end. It is harmless until the
 * log grows, so only an append has to fail with this call. 0 or -errno. */
[[nodiscard]] int log_store_lowered(struct log *log);
/* Begins a new life of the log: other threads that are storing an old log start do not finish it.
 * The lock is held. */
void log_begin_life(struct log *log);

/* Lets `next`, which has the same records as `log`, take its place. The folder of `next` is renamed
 * to `dir`. `next` takes over what the records do not tell: epochs without records, and how far the
 * log was compacted. No other thread uses `next` yet. The new name is not synced: call
 * log_sync_folder(). 0 or -errno; after an error nothing has changed. */
[[nodiscard]] int log_succeed(struct log *next, const struct log *log, const char *dir);
