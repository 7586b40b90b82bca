/*
 * What a start does with the journal that a crash left, before any log is opened.
 */
#pragma once

#include "replication/journal/format.h"
#include "replication/journal/journal.h"

/* Writes the entries into their segments, syncs these, and removes the journal. `noted_id` is the
 * journal on which the folder relies; 0: none. If that one is damaged or missing, every log gets
 * the note that it may lack records (log_doubt.h).
 *
 * After an -errno the journal is still there, and no log of the folder may be opened. */
[[nodiscard]] int journal_replay(const struct journal_place *place, int64_t noted_id);

/* Calls `each` for the entries of the folder's journal whose batches the segments lack. It changes
 * nothing, and the node may be running. Returns 0, the first other result of `each`, or -errno.
 * -ESTALE: a folder lacks whole files, which only a replay makes again. */
typedef int journal_visit(void *arg, const struct journal_entry *entry);
[[nodiscard]] int journal_each_lacking(const struct fs *fs, const char *dir, journal_visit *each,
                                       void *arg);
