/*
 * Finds requests of transactions version 1 that the network delivers late. A client that gives up
 * on a connection repeats its request on a new one. But its kernel may still deliver the first
 * copy, many seconds later. In version 1 all transactions of a producer have the same epoch, so
 * that copy would count for a later transaction:
 *
 *   TxnOffsetCommit   would replace its offsets with older ones
 *   EndTxn            would commit or abort it half way
 *
 * A request counts as late if its connection is older than the newest one that the producer has
 * used here. It also does if the slot was away since the producer last used that connection: the
 * request may have been repeated on another node. A request that adds to the transaction counts as
 * such a use: a client sends the next one only when it has the answer.
 *
 * A client may also use an older connection on purpose. So the caller closes the connection, and
 * the client's next try is accepted.
 *
 * Any thread. All times come from one clock that never goes back.
 */
#pragma once

#include "proto/base/check.h"
#include "proto/base/slice.h"

struct txn_late;

/* A client may have a connection of its own for each of the two coordinators. */
enum txn_channel { TXN_TO_COORDINATOR, TXN_TO_GROUP };

struct txn_arrival {
    enum txn_channel channel;
    struct slice transactional_id;
    int64_t producer_id;
    int16_t epoch;
    int32_t slot, slot_epoch; /* of the transactional id, or of the group */
    int64_t connected_us;
    bool adds; /* AddPartitionsToTxn or AddOffsetsToTxn */
};

struct txn_late *txn_late_new(void);
void txn_late_free(struct txn_late *late);

/* Notes a request. Returns true if it is late. */
bool txn_late_note(struct txn_late *late, const struct txn_arrival *a, int64_t now_us);
