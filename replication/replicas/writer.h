/*
 * The thread that writes the journal of a log folder. It takes all flushes that wait, and makes
 * them durable with one sync. What it cannot take goes to the flush threads.
 *
 * Neither the thread nor the file exists before the folder has once been busy with small flushes.
 */
#pragma once

#include "replication/journal/journal.h"

struct log_dir;
struct replica_entry;
struct replicas;
struct writer;

/* The place of a log folder's journal. */
struct journal_place writer_place(struct log_dir *dir);

/* If journals are switched off, it takes no flush. */
struct writer *writer_new(struct log_dir *dir);
/* Ends the thread when the waiting flushes are done. Later ones go to the flush threads. */
void writer_stop(struct writer *w);
/* Empties and removes the journal, when no flush runs any more. Returns false if it stays. */
[[nodiscard]] bool writer_close(struct writer *w);
void writer_free(struct writer *w);

/* Begins the journal if the folder had one. Call it when the folder is known to be this
 * cluster's. After a crash, the first flush may have done it already. */
void writer_resume(struct writer *w);
/* Whether the folder has or had one. */
bool writer_had_journal(struct writer *w);

enum writer_moment {
    WRITER_QUEUED,
    WRITER_TURN, /* a flush thread is about to run it; the journal may have begun since */
};

/* Takes a flush with the caller's reference to the replica, if the journal pays for it. At its
 * turn, it may begin the journal. The replica's lock is held. */
[[nodiscard]] bool writer_take(struct writer *w, struct replica_entry *e,
                               enum writer_moment moment);
/* Prepares such a flush for the journal when it has begun, on the writer's thread. The replica's
 * lock is held. */
void writer_offer(struct writer *w, struct log *log, struct log_flush *flush);
/* log_flush_sync() for a flush thread. It also counts the bytes (costs.h). */
[[nodiscard]] int writer_sync_segments(struct writer *w, struct log *log, struct log_flush *flush);
/* Asks for a drain, because the journal keeps the files of deleted segments open. Any thread. */
void writer_hurry(struct writer *w);
/* Has all entries so far drained and erased, because a log was deleted. Any thread. */
void writer_erase(struct writer *w);

/* Of the log folder with this index. Any thread. */
const struct journal_counts *writer_counts(const struct replicas *rs, int dir);
