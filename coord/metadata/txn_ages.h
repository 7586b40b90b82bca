/*
 * How long transactions have been open, as one broker measures it.
 *
 * The stored state of a transaction has the time of the node that wrote it. The clocks of nodes
 * differ, sometimes by years, so that time says nothing here. Instead a transaction's age is the
 * time since this broker first saw it, by the monotonic clock. A broker that lags in the metadata
 * sees it late, so the age is never too high. If it has ended meanwhile, TIME_OUT_TXN is refused.
 *
 * Every broker measures all open transactions, not only those that it coordinates. Otherwise each
 * move of a slot would start the timeout again. A restart loses the ages.
 *
 * A zeroed struct is valid and empty.
 */
#pragma once

#include "proto/base/map.h"

struct txn_ages {
    struct map seen; /* transactional id -> struct seen_txn */
    uint32_t round;
};

void txn_ages_deinit(struct txn_ages *ages);
/* Begins a new round over all open transactions. Those that txn_ages_of() was not called for in the
 * last round are forgotten. */
void txn_ages_round(struct txn_ages *ages);
/* The age in ms of the transaction with this id. start_ms, from any node's clock, tells it from
 * other transactions of the same id. */
int64_t txn_ages_of(struct txn_ages *ages, struct slice id, int64_t start_ms, int64_t now_ms);
