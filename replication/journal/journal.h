/*
 * The journal of one log folder: its file, without threads (README.md).
 *
 *   journal_open -> journal_add ... -> journal_commit -> ... -> journal_close
 *                   journal_drain_begin -> drain_help ... -> journal_drain_end
 *
 * One thread at a time calls these functions, unless the comment says "any thread".
 */
#pragma once

#include "replication/journal/drain.h"
#include "replication/log/log.h"

struct journal;

constexpr int JOURNAL_UNIT = 4096; /* a block never shares a page with an earlier one */

/* Where a journal is. */
struct journal_place {
    const struct fs *fs;
    const char *dir;
    int32_t unit; /* JOURNAL_UNIT; less in simulations */
    int threads;  /* that help to sync the segments at a start and a stop; 0 in simulations */
    /* Unsynced files stay open, or have to be synced by whoever opens another one. Only a flush
     * that closes a segment may exceed this. 0: no limit. */
    size_t segments_max;
    /* Notes durably, outside the journal, that the folder relies on the journal `id`; 0: on none.
     * Returns 0 or -errno. */
    int (*note)(void *arg, int64_t id);
    void *arg;
};

enum journal_count {
    JOURNAL_SYNCS,
    JOURNAL_ENTRIES,
    JOURNAL_WRITTEN_BYTES,
    JOURNAL_REFUSALS,      /* flushes that found no room */
    JOURNAL_SEGMENT_SYNCS, /* by drains */
    JOURNAL_USED_BYTES,    /* now */
    JOURNAL_FAILED,        /* 0 or 1 */
    JOURNAL_HOLDING,       /* 0 or 1: appends may wait in memory */
    JOURNAL_COUNTS
};

/* Any thread may read them. */
struct journal_counts {
    _Atomic int64_t of[JOURNAL_COUNTS];
    _Atomic int64_t segment_bytes; /* that flushes have given the disk in segments, now or later */
};

/* Creates an empty journal of at most bytes_max. The earlier one was replayed. `place` is copied,
 * and `counts` lives longer than the journal. 0 or -errno. */
[[nodiscard]] int journal_open(const struct journal_place *place, int64_t bytes_max,
                               struct journal_counts *counts, struct journal **out);
/* Syncs all segments that rely on the journal, and removes it. No drain is under way. After an
 * -errno the next start replays it. */
[[nodiscard]] int journal_close(struct journal *j);
/* Frees the memory, and writes nothing. `j` may be NULL. */
void journal_free(struct journal *j);
/* Empties the file durably, then takes the note back, then removes the file. 0 or -errno. */
[[nodiscard]] int journal_remove(const struct journal_place *place, bool noted);

/* Returns a number for log_join_journal() that no log has had. */
int64_t journal_new_mark(struct journal *j);
/* A sync has failed, so it takes nothing more. Any thread. */
bool journal_is_broken(const struct journal *j);

/* Whether so much was added that a larger commit would only delay it. */
bool journal_commit_is_due(const struct journal *j);
/* Copies an offered flush (log_offer_flush()) into the next commit. Returns false if it cannot; the
 * caller then uses log_flush_sync(). The log's lock is not needed. */
[[nodiscard]] bool journal_add(struct journal *j, const struct log_flush *flush);
/* Writes and syncs what was added. After 0, those flushes are durable, and log_flush_end() follows.
 * After an -errno they still need log_flush_sync(). But if `names_error` is an -errno, a log's
 * first flush ends with that one, because a second sync of the log folder would prove nothing. */
[[nodiscard]] int journal_commit(struct journal *j, int64_t now_ms, int *names_error);

/* Writes zeros over a few void blocks (stale.h). Returns when it should be called again. No commit
 * is under way. */
int64_t journal_erase(struct journal *j, int64_t now_ms);
/* All blocks so far are to be erased as soon as a drain has made them void. */
void journal_erase_soon(struct journal *j);

/* As ring_drain_due_ms() and ring_drainers(). */
int64_t journal_drain_due_ms(const struct journal *j);
int journal_drainers(const struct journal *j);
/* Fills a drain with the segments of all blocks so far. One runs at a time. */
void journal_drain_begin(struct journal *j, struct drain *drain);
/* Finishes the drain, and frees the room of its blocks. Returns 0, or -errno of a segment's sync.
 * All entries are then kept for the next start, and the caller uses log_check_journaled().
 * After fs_error_passes(), nothing has failed: the next drain takes those segments, too. */
[[nodiscard]] int journal_drain_end(struct journal *j, struct drain *drain);
