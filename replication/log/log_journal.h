/*
 * A log's part in the journal of its log folder (replication/journal/README.md).
 *
 * An entry of the journal names a mark: an empty file <number>.journaled in the log's folder. The
 * entry counts only while that file is there. Under one mark, the bytes of a segment never change.
 * So whatever cuts or replaces a segment calls log_leave_journal() first, and a new folder has no
 * mark.
 *
 * Lock: the log's.
 */
#pragma once

#include "replication/log/log.h"

#define LOG_MARK_SUFFIX ".journaled"

void log_mark_path(const char *dir, int64_t mark, char path[FS_PATH_MAX]);

/* Returns the bytes of the active segment that are not flushed. */
int64_t log_unflushed_bytes(const struct log *log);
/* Whether a journal could take the place of the next flush. That is so if the log has a mark, and
 * the flush would only sync the active segment's batches. */
bool log_may_journal(const struct log *log);
/* Gives the log a mark, unless it has one. The next flush makes it durable, and none is running.
 * After an error the log is as before. */
void log_join_journal(struct log *log, int64_t mark);
/* Says whether small appends may wait in memory (held.h), because each is flushed at once. That
 * lasts until the log leaves the journal, or has a new segment. */
void log_hold_appends(struct log *log, bool holds);
/* Ends that, and writes what waits. 0 or -errno; it then goes on waiting. */
int log_write_held(struct log *log) MUST_CHECK;
/* Syncs the segments whose records may be only in the journal, and removes the mark durably. All
 * entries of this log are void then. 0 or -errno. */
int log_leave_journal(struct log *log) MUST_CHECK;
/* Makes the log fail if the journal could not sync one of its segments. */
void log_check_journaled(struct log *log);
