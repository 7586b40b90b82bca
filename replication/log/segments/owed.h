/*
 * The files beside a segment's batches that a flush has left to the journal. Whoever makes the
 * journal's entries void syncs them first: a drain, or the log when it leaves the journal.
 *
 * Any thread, no lock.
 */
#pragma once

#include "replication/log/segments/segment.h"

enum owed {
    OWED_INDEXES = 1,
    OWED_FOLDER = 2, /* the names in the log's folder */
    OWED_EPOCHS = 4,
    OWED_METADATA = 8,
    OWED_ALL = 15
};

/* The files have been written. */
void owed_add(struct segment *seg, unsigned files);
unsigned owed_files(const struct segment *seg);
/* They were synced in another way. */
void owed_forget(struct segment *seg, unsigned files);
/* Syncs what is owed. After fs_error_passes(), nothing has failed, and the call may be repeated.
 * After another error, all later syncs of the segment fail. */
[[nodiscard]] int owed_pay(struct segment *seg);
/* segment_settle(), and then owed_pay(). */
[[nodiscard]] int owed_settle(struct segment *seg);
