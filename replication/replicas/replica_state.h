/*
 * The states of a replica on this node. replica_state.c lists the allowed moves. Usual ones are:
 *
 *   CLOSED, MISSING --> ONLINE --> (FAILING) --> CLOSED, FAILED or DAMAGED
 *   ONLINE --> REPLACING --> DAMAGED --> CLOSED --> ONLINE
 *   any --> REMOVED --> RETIRED
 */
#pragma once

struct replica_entry;

enum replica_state {
    REPLICA_CLOSED,  /* it is new, or met a shortage or a denied access; its next role opens it */
    REPLICA_MISSING, /* the start found no log; it gets one when the metadata no longer trusts it */
    REPLICA_ONLINE,
    REPLICA_FAILING,   /* its log is closed when the running flush and loan have ended */
    REPLICA_REPLACING, /* its damaged log takes no writes, and is set aside after the last flush */
    REPLICA_FAILED,    /* it is offline until the process starts again */
    REPLICA_DAMAGED,   /* it is offline until another replica leads, or it is elected */
    REPLICA_LOST,      /* the same, because its log folder is gone */
    REPLICA_REMOVED,   /* this node no longer has it, but its folder still has its name */
    REPLICA_RETIRED,   /* that name is free */
};

enum flush_state {
    FLUSH_IDLE,
    FLUSH_RUNNING, /* or queued */
    FLUSH_LAST,    /* the same, and FLUSH_PAUSED follows */
    FLUSH_PAUSED,  /* no flush starts, because a disk move exchanges the log */
};

/* Whether it has a partition, also if a loan hides that. */
static inline bool state_is_open(enum replica_state s)
{
    return s == REPLICA_ONLINE || s == REPLICA_FAILING || s == REPLICA_REPLACING;
}

static inline bool state_is_removed(enum replica_state s)
{
    return s == REPLICA_REMOVED || s == REPLICA_RETIRED;
}

/* The replica's lock is held for all of these. */
bool replica_awaits_opening(const struct replica_entry *e);
/* Also true for an open log with a bad batch. */
bool replica_is_damaged(const struct replica_entry *e);
bool replica_invariant(const struct replica_entry *e);
/* Call it after the fields were changed. It checks the move and the invariant. */
void replica_enter(struct replica_entry *e, enum replica_state to);
