/*
 * A log's part in the journal of its log folder (replication/journal/README.md).
 *
 * An entry of the journal names a mark: an empty file <number>.journaled in the log's folder. Under
 * one mark, the bytes of a segment never change. So whatever cuts, replaces or deletes one calls
 * log_leave_journal() first, which makes all entries void.
 *
 *   no file --join--> N.journaled --leave--> N+1.unjournaled --join--> N+1.journaled
 *
 * A join syncs nothing, because the first entry has the folder's layout (layout.h). A replay makes
 * the mark again, unless it finds a successor. So a log that leaves must keep that file.
 *
 * Lock: the log's.
 */
#pragma once

#include "replication/log/log.h"

struct segment;

#define LOG_MARK_SUFFIX ".journaled"
#define LOG_LEFT_SUFFIX ".unjournaled"
/* A log's first mark is a multiple of this. So the quotient tells whose a mark is, however often
 * each log has left. */
constexpr int64_t LOG_MARKS_APART = INT64_C(1) << 32;

/* What a flush gives the journal if more has changed than the end of the active segment. */
struct log_changes {
    struct buffer layout; /* encoded */
    struct log_change {
        int64_t position, end_position;
        bool is_closed;
    } of[8];       /* for each segment of the flush */
    int64_t count; /* the log's folder_changes */
};

void log_mark_path(const char *dir, int64_t mark, char path[FS_PATH_MAX]);
/* Whether `name` is that of a mark or a successor. *mark is the last one that the log has had. */
bool log_parse_mark(const char *name, int64_t *mark);

/* Returns the bytes that are not flushed. */
int64_t log_unflushed_bytes(const struct log *log);
/* Whether a journal could take the place of the next flush. */
bool log_may_journal(const struct log *log);
/* Whether log_flush_sync() would have to sync more files than the active segment. */
bool log_has_new_files(const struct log *log);
bool log_has_mark(const struct log *log);
/* Gives the log a mark, unless it has one. `mark` is used if it never had one. After an error the
 * log is as before. */
void log_join_journal(struct log *log, int64_t mark);
/* Prepares the flush that has just begun for the journal. flush->mark stays 0 if that is not
 * possible. */
void log_offer_flush(struct log *log, struct log_flush *flush);
/* Finds the first segment that owes its indexes (owed.h), which the recovery point does not pass.
 * Returns the number of closed segments from that one on. */
size_t log_owing_segments(struct log *log, struct segment *const **first);
/* Says whether appends may wait in memory (held.h), because each is flushed at once. That
 * lasts until the log leaves the journal, or has a new segment. */
void log_hold_appends(struct log *log, bool holds);
/* Ends that, and writes what waits. 0 or -errno; it then goes on waiting. */
[[nodiscard]] int log_write_held(struct log *log);
/* Syncs all that may be only in the journal, and replaces the mark durably. All entries of this log
 * are void then. 0 or -errno. */
[[nodiscard]] int log_leave_journal(struct log *log);
/* Removes the mark or its successor, because the journal has been emptied for good. */
void log_forget_journal(struct log *log);
/* Makes the log fail if the journal could not sync one of its segments. */
void log_check_journaled(struct log *log);
