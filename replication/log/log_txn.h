/*
 * What transactions need to know about a log and its producers, in addition to log.h.
 *
 * A transactional batch may open a transaction in a partition only after the coordinator has
 * confirmed that the partition belongs to it (KIP-890). Otherwise a late batch would open a
 * transaction that is never ended. A marker may arrive between the coordinator's answer and the
 * append. log_txn_marker() shows that by its offset.
 *
 * Lock: the partition's.
 */
#pragma once

#include "replication/log/log.h"

struct log_producer {
    int64_t id;
    int64_t last_timestamp;   /* of the newest batch; -1: none is known */
    int64_t txn_first_offset; /* first offset of the open transaction; -1: none */
    int32_t last_sequence;    /* -1: none */
    int32_t coordinator_epoch;
    int16_t epoch;
};

void log_each_producer(struct log *log, void (*each)(void *arg, const struct log_producer *p),
                       void *arg);

bool log_knows_producer(const struct log *log, int64_t producer_id);
/* Whether this epoch of the producer has an open transaction here. */
bool log_txn_is_open(const struct log *log, int64_t producer_id, int16_t epoch);
/* The offset of the producer's last marker that this process saw; -1: none. */
int64_t log_txn_marker(const struct log *log, int64_t producer_id);

/* Checks whether a coordinator may end a producer's transaction. With `strict`, the marker's epoch
 * must be newer than that of the open transaction (transactions version 2). So a late marker cannot
 * end a later transaction.
 *   ERR_INVALID_PRODUCER_EPOCH, ERR_TRANSACTION_COORDINATOR_FENCED */
enum error_code log_check_marker(const struct log *log, const struct batch_header *batch,
                                 int32_t coordinator_epoch, bool strict);
