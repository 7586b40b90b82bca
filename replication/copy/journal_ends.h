/* The batches that a log folder has in its journal, but not in its segments, at one moment. A busy
 * node has not written them yet, and a crashed one may have lost them. */
#pragma once

#include "proto/base/slice.h"
#include "replication/log/files/fs.h"

constexpr int JOURNAL_ENDS_BYTES_MAX = 256 << 20;

struct journal_ends;

/* Reads the folder's journal, if it has one. 0, -EFBIG above JOURNAL_ENDS_BYTES_MAX, or an error
 * of journal_each_lacking(). The caller frees *out in any case. */
[[nodiscard]] int journal_ends_read(const struct fs *fs, const char *dir,
                                    struct journal_ends **out);
void journal_ends_free(struct journal_ends *ends); /* `ends` may be NULL */

/* Finds batches that go on at `position` of a segment of the log in `log_dir`. *out is empty if
 * there are none. -EAGAIN: the node has meanwhile written them, and may have changed them. */
[[nodiscard]] int journal_ends_find(struct journal_ends *ends, const char *log_dir,
                                    int64_t base_offset, int64_t position, struct slice *out);
