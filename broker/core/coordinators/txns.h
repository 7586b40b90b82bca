/*
 * The transaction coordinator of this node. The state machine makes the decisions
 * (coord/metadata/txn.h). This module does the rest.
 *
 *   handler -> request_submit(INIT, ADD, END ...) -> decided -> txns_await_end()
 *                                                                    |
 *       COMPLETE_TXN <- all written <- WriteTxnMarkers to the leaders (txn_markers.c)
 *
 * It ends the transactions of the slots that this node coordinates. Handlers report some of them,
 * which are ended at once. It finds others in the database, because a former coordinator did not
 * finish them. If two coordinators both take themselves for the owner of a slot, they write the
 * same markers, and the older one's are refused by the slot's epoch. It also aborts transactions
 * that exceed their timeout, and deletes ids that were not used for long.
 *
 * All of this runs on the first network thread for clients.
 */
#pragma once

#include "broker/core/coordinators/txn_late.h"
#include "broker/core/requests/request.h"
#include "broker/subsystem.h"
#include "coord/metadata/command.h"

struct txns;

struct txns *txns_start(const struct services *parts);
/* Call it for each image, because slots may have moved here. QUORUM thread. */
void txns_published(struct txns *ts, const struct image *img);
/* Ends all waits. NULL is allowed. */
void txns_stop(struct txns *ts);
/* Call it after the network threads have ended. */
void txns_free(struct txns *ts);

/* Returns ERR_NONE if this node coordinates the id, ERR_INVALID_REQUEST if the id is empty,
 * ERR_NOT_COORDINATOR for another node's id, and ERR_COORDINATOR_NOT_AVAILABLE without a cluster or
 * a lease. */
enum error_code txns_check(const struct txns *ts, const struct request *req, struct slice id);

/* Notes the connection of a producer's request to the coordinator of its transactions. */
void txns_note(struct txns *ts, const struct request *req,
               const struct command_txn_producer *producer) ON(NET);
/* For a request of transactions version 1 that may be late (txn_late.h). `group` is null for one to
 * the coordinator of the transaction. For a late request it returns ERR_COORDINATOR_NOT_AVAILABLE,
 * and the connection is closed after the answer. */
enum error_code txns_check_late(struct txns *ts, struct request *req,
                                const struct command_txn_producer *producer, struct slice group)
    ON(NET);

/* Returns the epoch of the id's slot in the request's image, for commands about the id. It is 0
 * below the level that has it (level.h). */
int64_t txns_slot_epoch(const struct request *req, struct slice id);

/* Runs next(req, arg) on the request's thread once all markers of the id's transaction are written,
 * or after a short while. This only saves time: without it, the client's next request would get
 * CONCURRENT_TRANSACTIONS and be repeated. */
void txns_await_end(struct txns *ts, struct request *req, struct slice id,
                    void (*next)(struct request *req, void *arg), void *arg) ON(NET);

/* Submits a command that may begin a transaction. The COMPLETE_TXN of the transaction before may
 * still be under way. The quorum's leader waits a moment for it (gather.h). After that, this
 * command fails with CONCURRENT_TRANSACTIONS, and is submitted again a limited number of times. */
void txns_submit(struct request *req, struct buffer *command, int64_t timeout_ms,
                 request_submitted *done, void *arg) ON(NET);
/* That rule, for a caller that has to check something before each attempt. It counts *attempts. */
bool txns_try_again(enum error_code err, int *attempts);

/* Returns the error code for a client, for an error of the quorum. `fencing_known` says whether
 * this version of the request has PRODUCER_FENCED. */
int16_t txns_error(enum error_code err, bool fencing_known);
