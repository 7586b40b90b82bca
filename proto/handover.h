/* What a leader tells the metadata about a planned change of leader. See
 * replication/partition/partition_handover.h. */
#pragma once

/* The numbers are in the metadata log. */
enum handover_verdict {
    HANDOVER_WAITS,
    HANDOVER_READY,   /* the successor has all records */
    HANDOVER_STALLED, /* it makes no progress, or needs more than HANDOVER_MAX_MS */
    HANDOVER_OVERDUE, /* from the controller: the leader has not told */
};

/* The longest wait of a leader. Batches wait as long, and clients give a request 30 s. */
constexpr int HANDOVER_MAX_MS = 25000;

/* The longest time by which queues put a handover off. Appends go on meanwhile. They wait for their
 * members (share.handover.wait.ms), and then until their state is stored. */
constexpr int HANDOVER_MEMBERS_MS_MAX = 30000;
constexpr int HANDOVER_STORE_MS = 5000;
