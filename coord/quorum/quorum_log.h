/*
 * Wraps libraft's writes to its log, so that a failed write is noticed before anything is
 * acknowledged.
 *
 * A new leader replaces entries of the old one that no majority had. libraft 0.22.1 cuts the old
 * entries off in its thread pool, and does not report when that fails, for example on a full disk.
 * Then it writes the new entries behind the old ones. After the next start every entry would have
 * another index. So a replacement takes these steps:
 *
 *   note the last entry's index and term (log.cuts) -> cut -> append -> check that the old files
 *   are gone -> acknowledge, or stop
 *
 * After a start, the log is damaged if the noted entry is still there and others follow it. A
 * correct log with the new entries cannot have the old one.
 */
#pragma once

#include <raft.h>
#include <stdio.h>

#include "coord/quorum/promises.h"
#include "proto/base/vec.h"

constexpr int LOG_SPARE = 8; /* a snapshot needs three, a log file needs two */

struct quorum;

struct log_cut {
    raft_index last; /* the end of the log when it was cut */
    raft_term term;
};

struct quorum_log {
    raft_index next;          /* index of the next entry */
    raft_term term;           /* term of the last entry */
    bool cut;                 /* the log was cut since the last append */
    VEC(struct log_cut) cuts; /* cuts that are not confirmed yet, the oldest first */
    int appends;              /* under way */
    int64_t moved_ms;         /* when the last one ended, or the first one began */
    FILE *notes;
    struct promises promises;
    FILE *promises_file;
    bool promises_failed;  /* the node goes on without the note */
    _Atomic bool given_up; /* the node is being stopped, so it does not wait for the folder */
    struct raft_tracer tracer;
    bool segment_fails, snapshot_fails; /* libraft is trying again to write such a file */
    int spare[LOG_SPARE];               /* reserved descriptors; 0: given up */
    int64_t complained_ms;
    int (*io_load)(struct raft_io *, raft_term *, raft_id *, struct raft_snapshot **, raft_index *,
                   struct raft_entry **, size_t *);
    int (*io_set_term)(struct raft_io *, raft_term);
    int (*io_set_vote)(struct raft_io *, raft_id);
    int (*io_truncate)(struct raft_io *, raft_index);
    int (*io_append)(struct raft_io *, struct raft_io_append *, const struct raft_entry *, unsigned,
                     raft_io_append_cb);
};

/* Wraps the functions that libraft calls for its log. Returns 0 or -errno, and logs an error. */
[[nodiscard]] int log_init(struct quorum *q);
/* Stores a snapshot, and then puts the log's files in order (quorum_segments.h). With `trailing` 0
 * it is the leader's, and replaces all entries. `first` is an entry whose file stays, or 0. */
[[nodiscard]] int log_snapshot_put(struct quorum *q, unsigned trailing, raft_index first,
                                   struct raft_io_snapshot_put *req,
                                   const struct raft_snapshot *snapshot,
                                   raft_io_snapshot_put_cb cb);
/* Called on every turn. Stops the process when a write has failed, and notes one that hangs. */
void log_turn(const struct quorum *q);
void log_deinit(struct quorum *q);
/* Some steps need a descriptor, and the process would have to stop without one. Call log_lend()
 * before them. It closes the reserved descriptors when hardly any others are left. log_take()
 * reserves them again once enough are free. It does not do so earlier, because libraft also opens
 * files in its thread pool, and does not report when that fails. */
void log_lend(struct quorum *q);
void log_take(struct quorum *q);

/* quorum_fsm.c. This node's own snapshot is on disk. */
void fsm_snapshot_stored(const struct raft_snapshot *snapshot);

/* quorum_check.c. Opens the file with the notes, creates it if needed, and empties it. Returns NULL
 * after logging an error. */
[[nodiscard]] FILE *check_cuts_open(const char *dir);
/* Overwrites the notes in place, which needs no disk space. sync: wait until they are on disk.
 * Returns 0 or -errno. */
[[nodiscard]] int check_cuts_write(const struct quorum_log *log, bool sync);
/* Notes log->promises in the same way. The first call opens the file. If the disk refuses, the note
 * is removed. */
void check_promises_write(struct quorum *q, bool sync);
