/*
 * Sets records aside that a follower has to remove although they were committed.
 *
 * If a leader has fewer records than its followers know to be committed, it has lost some. The
 * followers follow it all the same, because otherwise the partition would have no service. But
 * their copies may be the last ones. So what they remove is put into a folder beside the log, where
 * an operator finds it.
 */
#pragma once

#include "replication/log/log.h"

struct log_aside {
    bool empties; /* Otherwise the log goes on in its first segment, so that one is never moved. */
    bool lasts;   /* Otherwise the folder may have to make room for a later one. */
};

/* Call this before everything from `offset` on is truncated. Whole segments are moved, so the log
 * lacks them until it is truncated. The end of the segment with `offset` is copied. The folder has
 * the segments' log files under their usual names. `aside` is its path, or "" if there is nothing
 * to keep.
 *   ERR_KAFKA_STORAGE_ERROR  the records are not safe: do not truncate */
enum error_code log_set_aside(struct log *log, int64_t offset, struct log_aside how,
                              char aside[FS_PATH_MAX]);

/* Makes a folder that nothing replaces, with the offset in its name, or takes such a one that is
 * empty. 0 or -errno. */
[[nodiscard]] int log_aside_make_at(const struct log *log, int64_t offset, char aside[FS_PATH_MAX]);

/* Copies [position, end) of a file into a new file, and syncs that. 0 or -errno. */
[[nodiscard]] int log_copy_bytes(const struct fs *fs, struct fs_file from, int64_t position,
                                 int64_t end, const char *path);
