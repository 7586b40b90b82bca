/*
 * Appends transactional batches (KIP-890). The first batch of a transaction in a partition waits
 * until the metadata log confirms that the partition belongs to the transaction. Clients of
 * transactions version 1 add partitions themselves, so for them this only checks it. For version 2
 * it also adds the partition. Both are commands of the metadata log, so the answer cannot be out of
 * date. If a marker was written to the partition meanwhile, the batch is refused.
 *
 *   batch -> txn_append_must_wait() -> no:  replica_append_checked(txn_append_check)
 *                                   -> yes: txn_appends_keep() ... txn_appends_submit()
 *                                           -> append() each -> done()
 */
#pragma once

#include "broker/core/config/config.h"
#include "broker/core/requests/request.h"
#include "broker/self.h"
#include "proto/records.h"

/* The batches of this node that wait for their transaction. */
struct txn_batches;

struct txn_batches *txn_batches_new(const struct config *config, struct self *self,
                                    struct replicas *replicas);
void txn_batches_free(struct txn_batches *all);

/* What a batch is checked against when it is appended. */
struct txn_guard {
    const struct batch_header *header;
    bool counts_from_zero; /* version 2: each transaction begins with sequence number 0 */
    bool verified;         /* the partition belongs to the transaction, as long as ... */
    int64_t marker_offset;
    int32_t leader_epoch; /* ... these two have not changed */
};

/* For replica_append_checked(); `arg` is a struct txn_guard. Returns ERR_INVALID_TXN_STATE for a
 * transactional batch without an open transaction, and for any other batch while one is open.
 * ERR_OUT_OF_ORDER_SEQUENCE_NUMBER: the first batch of its transaction is missing. */
enum error_code txn_append_check(void *arg, struct partition *p);

/* A batch that waits. The same producer's next batches for the partition, which are already under
 * way, wait behind the first one. Otherwise they would be out of order. */
struct txn_append {
    struct list link;   /* a first one is in the thread's list, the others in its `behind` */
    struct list behind; /* used in a first one only */
    struct request *req;
    struct replica *r;  /* a counted reference */
    struct slice batch; /* in the request's frame or arena */
    struct batch_header header;
    struct txn_guard guard;
    enum error_code err; /* the answer of the metadata log */
    void *out;           /* the handler's */
};

struct txn_appends; /* the waiting batches of one request, in its arena */

struct txn_appends *txn_appends_new(struct txn_batches *all, struct request *req,
                                    struct slice transactional_id,
                                    void (*append)(struct request *req, struct txn_append *a),
                                    void (*done)(struct request *req));
/* Returns true if the batch opens a transaction in this partition, or follows a batch that does.
 * Fills the guard. */
bool txn_append_must_wait(const struct txn_appends *ts, struct replica *r, struct txn_guard *guard)
    ON(NET);
enum error_code txn_appends_keep(struct txn_appends *ts, struct replica *r, struct slice batch,
                                 const struct txn_guard *guard, void *out) ON(NET);
/* Asks the metadata log about all kept batches. Then calls append() for each of them, and done().
 * If there are none, it calls done() at once. request.state must be `ts`. */
void txn_appends_submit(struct txn_appends *ts) ON(NET);
