/* What compact.c (plan, map, clean) and compact_swap.c (the files) share. */
#pragma once

#include "replication/log/cleanup/compact_filter.h"
#include "replication/log/log_internal.h"

#define COMPACT_CLEANED ".cleaned" /* ends the names of a new segment's files */

/* The content of COMPACT_SWAP_FILE: a new segment replaces those in [base, end). */
struct compact_note {
    int64_t base;
    int64_t end;
    int has_txns; /* the new segment has a transaction index */
};

/* The steps of a swap. Each returns 0 or -errno. *noted tells whether the note may be on disk.
 * After an error with a note, the new files must stay, and the log must be opened again. */
[[nodiscard]] int compact_swap_note(const struct fs *fs, const char *dir,
                                    const struct compact_note *note, bool *noted);
/* It changes only names, and syncs nothing. */
[[nodiscard]] int compact_swap_names(const struct fs *fs, const char *dir,
                                     const struct compact_note *note);
/* Removes the note. Without the step before, that cancels the swap. */
[[nodiscard]] int compact_swap_end(const struct fs *fs, const char *dir);
