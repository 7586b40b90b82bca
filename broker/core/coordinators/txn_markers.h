/*
 * Ends transactions. It sends their markers to the leaders of their partitions, repeats that until
 * each marker is written, and then submits COMPLETE_TXN.
 *
 * Markers for the same leader are sent together. A deleted partition needs no marker.
 */
#pragma once

#include "broker/subsystem.h"
#include "coord/image/image.h"
#include "proto/base/slice.h"

struct request;
struct txn_markers;

struct txn_markers *txn_markers_new(const struct services *parts) ON(NET);
/* Ends all waits. Requests that are under way may still return until txn_markers_free(). */
void txn_markers_stop(struct txn_markers *ms) ON(NET);
void txn_markers_free(struct txn_markers *ms);

bool txn_markers_has(const struct txn_markers *ms, struct slice id) ON(NET);
/* Starts to end a transaction. `value` is the stored transaction. Returns false if it is not
 * ending. `slot_epoch` is the epoch of the id's slot, which this node must have had before `value`
 * was read. If the epoch has changed, another node may have ended the transaction, and the producer
 * may have begun the next one with the same producer epoch. */
bool txn_markers_add(struct txn_markers *ms, struct slice id, struct slice value,
                     int32_t slot_epoch) ON(NET);
/* Runs next(req, arg) on the request's thread when all markers are written, or at deadline_ms.
 * Commands that this node submits after that find the transaction complete, because COMPLETE_TXN
 * was submitted before them. The transaction must have been added. */
struct txn_wait {
    struct request *req;
    void (*next)(struct request *req, void *arg);
    void *arg;
    int64_t deadline_ms;
};
void txn_markers_await(struct txn_markers *ms, struct slice id, const struct txn_wait *wait)
    ON(NET);
/* Does what is due: it sends markers again and ends waits. Returns true while a transaction is
 * ending. */
bool txn_markers_tick(struct txn_markers *ms, int64_t now_ms) ON(NET);
