/*
 * Work on a replica that has to wait for the disk. Such a thread borrows the replica. It works with
 * the replica's lock as usual, but the lock is released during each wait (proto/base/waiting.h).
 *
 * A replica has one borrower at a time. Until the loan ends, no other thread closes its log or
 * renames its folder. All functions are called with the replica's lock.
 */
#pragma once

#include "proto/base/thread.h"
#include "proto/base/waiting.h"
#include "replication/log/log.h"

struct replica_entry;

enum loan_kind {
    LOAN_NONE,
    /* Appends, reads and flushes go on during its syncs, so the log has to be whole at each. */
    LOAN_SHARED,
    /* Other threads find no partition during its waits, and flushes end after the loan. This is not
     * for a leader that serves clients. */
    LOAN_ALONE,
};

/* Guarded by the replica's lock. */
struct loan {
    enum loan_kind kind;
    struct waiting_hook hook;
    pthread_cond_t ended;
    bool waits;                 /* the borrower has released the lock */
    bool has_hidden;            /* other threads may have missed the partition */
    struct log_dir *overdue_in; /* loan_await() has given up, in this folder; NULL: it has not */
    struct partition *hidden;
    struct replica_view *view; /* from before a LOAN_ALONE */
    struct log_flush *flush;   /* it has ended meanwhile, with flush_error; NULL: none */
    int flush_error;
};

void loan_init(struct loan *loan);
void loan_deinit(struct loan *loan);
/* Waits for the end of another loan, and borrows the replica. Not on a network thread. */
void loan_begin(struct replica_entry *e, enum loan_kind kind);
/* Borrows a free replica for another thread, which calls loan_take(). */
void loan_reserve(struct replica_entry *e, enum loan_kind kind);
void loan_take(struct replica_entry *e);
/* Catches up on what had to wait. The replica may be offline afterwards. */
void loan_end(struct replica_entry *e);
/* LOAN_ALONE, for a call that may truncate the log. On a network thread, which makes only the calls
 * that do not, it borrows nothing and returns false. */
[[nodiscard]] bool loan_begin_cut(struct replica_entry *e);

/* Whether the partition is missing only because its borrower waits. */
bool loan_hides(const struct replica_entry *e);
/* Waits until that is not so. Not on a network thread. */
void loan_await_shown(struct replica_entry *e);
/* For the thread that gives out roles. Waits until the replica is free, but not for a slow disk.
 * After false, callbacks.roles_due() follows. */
bool loan_await(struct replica_entry *e);
