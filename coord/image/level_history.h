/*
 * How the state machine decided below LEVEL_FLOOR. Each constant is the level from which on its
 * sentence is true. No serving cluster is below one of them.
 *
 * They stay, because the Raft log holds commands, and each start applies them again. Raising the
 * level takes no snapshot, so any folder may have older entries. metadata.db cannot replace them:
 * it is not synced, and the nodes stop at different indexes.
 *
 * Only the state machine may include this file (tests/tidy).
 */
#pragma once

#include "coord/image/level.h"

/* A replica whose disk failed is marked offline until it works again. The last replica in sync is
 * remembered beside the last known leader. */
constexpr int LEVEL_OFFLINE_REPLICAS = 3;

/* Every step that uses up a producer's epochs also allocates its next producer id; a time-out does
 * so, too. */
constexpr int LEVEL_EPOCHS_END = 3;

/* A producer that asks for its next epoch while its own transaction is open gets it after the
 * abort. Before, it was fenced. */
constexpr int LEVEL_OWN_ABORTS = 3;

/* A group's newest commit of an offset counts, also when an older one belongs to a transaction that
 * commits later. Deleting offsets also deletes those that open transactions hold. Offsets below 0
 * are kept as they are committed. */
constexpr int LEVEL_NEWEST_OFFSETS = 3;

/* A replica that crashed keeps its place in ISR or ELR, and a partition without a leader gets one
 * by the reports of its logs. Brokers that died together are fenced together. */
constexpr int LEVEL_LOGS_COMPARED = 4;

/* The metadata remembers which topics were deleted, and which replicas moved away. */
constexpr int LEVEL_REMOVALS = 4;

/* If two open transactions have an offset of one partition, the one that is later in the log is the
 * newer one. Before, the coordinators' clocks decided. */
constexpr int LEVEL_OFFSETS_IN_ORDER = 4;

/* Each transaction of a producer's epoch starts later than the one before, whatever the clocks say.
 * Markers of version 1 name that start. */
constexpr int LEVEL_TXN_STARTS = 4;

/* A broker that cannot commit gives up its roles (DEMOTE_BROKER). */
constexpr int LEVEL_DEMOTIONS = 5;

/* A preferred election, and a move that removes the leader, begin with a handover. */
constexpr int LEVEL_HANDOVERS = 5;

/* If CHANGE_MIRRORED is not valid, its refusal names the values. */
constexpr int LEVEL_MIRROR_REFUSALS = 5;

/* A transaction may add a mirror's copy. Only its records are refused. */
constexpr int LEVEL_COPIES_IN_TXNS = 5;

/* The rows of queues follow their start offsets (NOTE_SHARE_STARTS). A partition that is added gets
 * the queues of its topic at once. */
constexpr int LEVEL_QUEUE_STARTS = 5;

/* A deleted topic is kept for a while, and can come back. A topic can forbid its deletion. */
constexpr int LEVEL_UNDELETE = 5;

/* A tier that is switched off keeps its head until the leader gives it up. A topic with objects may
 * follow a mirror, and a leader may replace a lost object. */
constexpr int LEVEL_TIER_HOLDS = 5;

/* A demoted leader hands over if it can. If it cannot, an eligible replica may replace it. A move
 * lets the slow replicas that it waits for into the ISR. */
constexpr int LEVEL_MILD_DEMOTIONS = 6;

/* Deleting a share group leaves the queues of deleted topics, which come back with their topic. */
constexpr int LEVEL_KEPT_QUEUES = 6;

/* A mirror's leader may let the lost range begin earlier, move the mirror end of a failback, and
 * note that the source was empty. */
constexpr int LEVEL_MIRROR_CORRECTIONS = 6;

/* New partitions do not count both the old and the new replicas of a first one that moves. */
constexpr int LEVEL_RESTING_FACTOR = 6;

/* A move does not raise the number of replicas that a write needs (min_isr.h). */
constexpr int LEVEL_RESTING_MINIMUM = 6;

/* A replica that a move is adding stays so, or goes, if the move is asked for again or changed. */
constexpr int LEVEL_REPEATED_MOVES = 6;

/* A cancel does not cancel the move back that an earlier cancel has begun. */
constexpr int LEVEL_REPEATED_CANCELS = 6;

/* A move that replaces each replica that it removes need not wait for those that it keeps. */
constexpr int LEVEL_REPLACING_MOVES = 6;

/* A command that places new partitions marks the brokers whose racks it had to do without. */
constexpr int LEVEL_MISSED_RACKS = 6;

/* A producer that has its next id is told to wait for the markers of the last one. */
constexpr int LEVEL_NEXT_ID_WAITS = 6;

/* APPEND and SUBTRACT read the entries of a list without the spaces around them. */
constexpr int LEVEL_TRIMMED_LISTS = 6;
