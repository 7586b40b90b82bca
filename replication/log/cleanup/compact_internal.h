/*
 * What these files share: compact.c (plan, map, clean), compact_filter.c (one batch) and
 * compact_swap.c (the files).
 */
#pragma once

#include "replication/log/cleanup/compact.h"
#include "replication/log/cleanup/compact_txns.h"
#include "replication/log/cleanup/offset_map.h"
#include "replication/log/log_internal.h"

#define COMPACT_CLEANED      ".cleaned"   /* ends the names of a new segment's files */
#define COMPACT_INFLATED_MAX (256u << 20) /* largest size of a decompressed batch */

/* The last batch that a live producer wrote. */
struct compact_producer {
    int64_t id;
    int64_t last_offset; /* of its last batch with records; -1: only a marker is known */
    int16_t epoch;
};

struct compact_filter {
    const struct offset_map *map;
    struct compact_txns *txns;
    const struct map *producers; /* id -> struct compact_producer */
    int64_t map_end_offset;      /* all records from here on are kept */
    int64_t keep_end_offset;     /* the batch that ends here is kept, even if it is empty */
    int64_t now_ms;
    int64_t delete_retention_ms;
    bool purges;               /* tombstones and markers go after their delete horizon */
    int64_t purged_end_offset; /* of the last one that went */
    struct buffer scratch;
    struct compact_stats *stats;
};

/* Appends what is kept of `batch` to `out`. *aborted is an entry for the new segment's transaction
 * index (producer id -1: none). 0, -EBADMSG or -ENOMEM. */
int compact_filter_batch(struct compact_filter *f, struct slice batch, const struct batch_header *h,
                         struct buffer *out, struct aborted_txn *aborted) MUST_CHECK;

/* The content of COMPACT_SWAP_FILE: a new segment replaces those in [base, end). */
struct compact_note {
    int64_t base;
    int64_t end;
    int has_txns; /* the new segment has a transaction index */
};

/* The steps of a swap. Each returns 0 or -errno. *noted tells whether the note may be on disk.
 * After an error with a note, the new files must stay, and the log must be opened again. */
int compact_swap_note(const struct fs *fs, const char *dir, const struct compact_note *note,
                      bool *noted) MUST_CHECK;
/* It changes only names, and syncs nothing. */
int compact_swap_names(const struct fs *fs, const char *dir,
                       const struct compact_note *note) MUST_CHECK;
/* Removes the note. Without the step before, that cancels the swap. */
int compact_swap_end(const struct fs *fs, const char *dir) MUST_CHECK;
