/*
 * A purge is compaction removing a tombstone or a transaction marker for good. A replica that has
 * older records, and has not got that far, would never learn that they are deleted or aborted
 * (partition_purges.h). So a log knows below which offset it may lack tombstones and markers. That
 * offset is in LOG_PURGES_FILE before anything is purged, and before purged records are copied.
 *
 * Without a readable file, everything that was compacted counts as purged.
 *
 * Lock: the partition's.
 */
#pragma once

#include "replication/log/log.h"

#define LOG_PURGES_FILE "purge-checkpoint"

struct log_purges log_purges(const struct log *log);

/* Reads the file, which the folder has. 0 or -errno. */
[[nodiscard]] int log_purges_load(struct log *log);
/* Stores another end offset, durably. 0 or -errno. */
[[nodiscard]] int log_purges_store(struct log *log, int64_t end_offset);
/* Stores in `copy` what the file of `log` says, if it has one. 0 or -errno. */
[[nodiscard]] int log_purges_copy(struct log *copy, const struct log *log);
/* Call it before a compacted segment is swapped in. end_offset is that of the last tombstone or
 * marker that was purged from it; 0: none. 0 or -errno. */
[[nodiscard]] int log_purges_note(struct log *log, int64_t end_offset);
/* Call it with the same offset at the moment of the swap, so that followers notice it. */
void log_purges_count(struct log *log, int64_t end_offset);
