/*
 * The transactions whose records the cleaner is reading now (Kafka's CleanedTransactionMetadata).
 * Records of aborted transactions are removed at once. A marker is removed only when a whole pass
 * found no batch of its transaction.
 */
#pragma once

#include "proto/base/map.h"
#include "proto/records.h"
#include "replication/log/segments/txn_index.h"

struct compact_txns {
    VEC(struct aborted_txn) aborted; /* by first offset */
    size_t next;                     /* index of the first one that was not reached yet */
    struct map ongoing_aborted;      /* producer id -> struct compact_aborted */
    struct map ongoing_committed;    /* producer id -> itself */
};

/* Copies those of `aborted` that end at or above `from`, where the reading begins. The markers of
 * older ones will never be reached. */
void compact_txns_init(struct compact_txns *t, const struct aborted_txn *aborted, size_t count,
                       int64_t from);
void compact_txns_deinit(struct compact_txns *t);
/* Call this for a batch with records. Returns whether it belongs to an aborted transaction. */
bool compact_txns_data(struct compact_txns *t, const struct batch_header *h);
/* Call this for a control batch. Returns whether it may be removed. *retained is the aborted
 * transaction whose marker is kept, for the new segment's index (producer id -1: none). */
bool compact_txns_control(struct compact_txns *t, const struct batch_header *h, struct slice batch,
                          struct aborted_txn *retained);
