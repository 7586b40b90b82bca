/*
 * The leader's part of a handover. Every planned change of leader has one, so that no record is
 * lost that the leader alone has acknowledged.
 *
 *   the metadata names a successor,  ->  no more appends  ->  HANDOVER_READY or HANDOVER_STALLED
 *   or partition_leave()
 *
 * With a successor, the leader waits for that one, and sends the verdict with a proposal of the
 * same ISR. It counts only in its partition epoch, and appends go on only in a later one. So no
 * late verdict elects a replica that lacks records. coord/metadata/metadata_handover.c acts on it.
 *
 * The node may put a handover off: it applies the state without the successor, and later with it.
 *
 * A node that stops waits for every follower that may lead next, because one command then elects
 * all its successors.
 *
 * Markers and the state of queues are refused like other batches, and their senders try again. A
 * mirror goes on copying, because the successor can fetch the same records from the source.
 */
#pragma once

#include "replication/partition/partition.h"

/* How long the leader waits without any progress. The handover is then called off, which loses
 * nothing, and a demoted leader begins another. A stop or a move goes on, so it waits longer. */
constexpr int HANDOVER_STALL_MS = 4000;
constexpr int HANDOVER_NEEDED_STALL_MS = 10000;

/* This node stops: the replica takes no more batches. Call it until the verdict is not
 * HANDOVER_WAITS. A follower is always ready. */
enum handover_verdict partition_leave(struct partition *p, int64_t now_ms);
/* Whether it leads, and has not begun a handover. */
bool partition_stays(const struct partition *p);
