/*
 * One transactional id: its producer, and its transaction if one is open (KIP-98, 360, 890).
 *
 * Pure. The state machine (metadata_txns.c) calls these functions when it applies a command. So a
 * decision is durable as soon as it is made, and a coordinator that was replaced cannot make one.
 *
 *             add                  end                      complete
 *     EMPTY -------> ONGOING ---------------> PREPARE_x ---------------> COMPLETE_x
 *       ^               \   end, timeout,        markers to the            | add: ONGOING
 *       |                \  new producer         partitions' leaders       |
 *       +----------------- init producer ----------------------------------+
 *
 * The producer's epoch is raised by every init, by every end of a transaction from a client with
 * transactions version 2, and by every abort that the server decides. The markers of a transaction
 * carry the epoch after that. So a leader refuses a batch of the transaction that arrives after its
 * marker.
 *
 * A producer gets epochs up to 32766. The step that would raise 32766 uses 32767 for the markers
 * only. Once they are written, the producer goes on with a new id and epoch 0.
 *
 * Committed offsets take effect with the step to PREPARE_COMMIT, in the same command.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/buffer.h"
#include "proto/base/check.h"
#include "proto/base/slice.h"
#include "proto/base/vec.h"
#include "proto/errors.h"

/* The numbers are Kafka's. */
enum txn_state {
    TXN_EMPTY = 0,
    TXN_ONGOING = 1,
    TXN_PREPARE_COMMIT = 2,
    TXN_PREPARE_ABORT = 3,
    TXN_COMPLETE_COMMIT = 4,
    TXN_COMPLETE_ABORT = 5
};

struct txn_partition {
    struct uuid topic_id;
    int32_t partition;
};

struct txn {
    struct slice id; /* owned */
    int64_t producer_id;
    int64_t previous_producer_id; /* the id before, if its epochs were used up; -1: none */
    int64_t next_producer_id;     /* PREPARE_x: the id after this one, if epochs are used up; -1 */
    int64_t start_ms;             /* of the last transaction, -1: none */
    int64_t updated_ms;
    int32_t timeout_ms;
    int16_t epoch;      /* -1: never given out */
    int16_t last_epoch; /* its producer may ask for the current epoch again; -1: none may */
    int8_t version;     /* 2: the end of the last transaction raised the epoch; else 1 */
    enum txn_state state;
    VEC(struct txn_partition) partitions; /* of the open transaction, sorted */
    VEC(struct slice) groups;             /* groups whose offsets it may commit; owned */
    bool is_unchecked; /* it breaks txn_invariant() by an old rule, or was loaded so; not stored */
};

struct txn *txn_new(struct slice id);
void txn_free(struct txn *t); /* NULL is fine */

/* Writes the format in which the database stores it. */
void txn_encode(const struct txn *t, struct buffer *out);
/* The caller owns *out. Returns 0 or -EBADMSG. */
[[nodiscard]] int txn_decode(struct slice id, struct slice bytes, struct txn **out);

/* Kafka's names: "Empty", "Ongoing", ... */
const char *txn_state_name(enum txn_state state);
static inline bool txn_is_ending(enum txn_state state)
{
    return state == TXN_PREPARE_COMMIT || state == TXN_PREPARE_ABORT;
}

/* What this transaction's markers carry. version is 2 when no record was written with that
 * epoch. */
struct txn_marker {
    int16_t epoch;
    int8_t version;
};
struct txn_marker txn_marker(const struct txn *t);

/* Where the next producer id comes from when the epochs of one are used up. */
struct txn_ids {
    int64_t *next; /* the first unused id; taking one raises it */
    bool renews;   /* from LEVEL_EPOCHS_END on: whatever uses up the epochs takes the next id */
};

/* Only an open transaction has partitions and groups, and the partitions are sorted. The epoch is
 * one that a producer may have, unless the transaction ends and the next producer id is taken. */
[[nodiscard]] bool txn_invariant(const struct txn *t);
/* Call it before a change is stored, which takes longer. It stops the process if the change has
 * broken the invariant. Without ids.renews epochs may overflow, and a loaded state may be anything.
 * Such a state is checked again once it has kept the invariant. */
void txn_check_change(struct txn *t, struct txn_ids ids);

/* What happens to the offsets that belong to the transaction. */
enum txn_offsets { TXN_OFFSETS_KEEP, TXN_OFFSETS_COMMIT, TXN_OFFSETS_DROP };

/* The caller zeroes it. An error means that nothing changed, with one exception: an INIT while the
 * producer's transaction is open begins to abort it. The answer is then CONCURRENT_TRANSACTIONS
 * with `changed`. */
struct txn_answer {
    enum error_code error_code;
    bool changed;
    enum txn_offsets offsets;
    int64_t producer_id; /* the client must use it from now on */
    int16_t epoch;
};

struct txn_init {
    int32_t timeout_ms;
    int64_t producer_id; /* the id that the client has, -1: none */
    int16_t epoch;
    int64_t now_ms;
    bool spares; /* from LEVEL_OWN_ABORTS on: a producer's own abort does not fence it */
};
/* Answers an InitProducerId. Errors: ERR_CONCURRENT_TRANSACTIONS, ERR_PRODUCER_FENCED. */
void txn_init_producer(struct txn *t, const struct txn_init *in, struct txn_ids ids,
                       struct txn_answer *out);

struct txn_producer {
    int64_t id;
    int16_t epoch;
};

/* Checks that this producer may write in the transaction. Errors: ERR_INVALID_PRODUCER_ID_MAPPING,
 * ERR_PRODUCER_FENCED, ERR_CONCURRENT_TRANSACTIONS. */
enum error_code txn_check(const struct txn *t, struct txn_producer producer);
bool txn_has_partition(const struct txn *t, struct txn_partition partition);
bool txn_has_group(const struct txn *t, struct slice group);
/* Begins a transaction if none is open. Call txn_check() first. */
void txn_begin(struct txn *t, int64_t now_ms);
/* Both return true when it was not part of the transaction yet. */
bool txn_add_partition(struct txn *t, struct txn_partition partition);
bool txn_add_group(struct txn *t, struct slice group);

struct txn_end {
    struct txn_producer producer;
    bool commit;
    int8_t version; /* transactions version of the client; 2 raises the epoch */
    int64_t now_ms;
};
/* Ends the open transaction. A repeated request gets the same answer as the first one. Errors:
 * ERR_INVALID_PRODUCER_ID_MAPPING, ERR_PRODUCER_FENCED, ERR_CONCURRENT_TRANSACTIONS,
 * ERR_INVALID_TXN_STATE. */
void txn_end(struct txn *t, const struct txn_end *in, struct txn_ids ids, struct txn_answer *out);
/* Aborts the transaction that began at start_ms if it exceeded its timeout. ERR_INVALID_TXN_STATE
 * if it did not, or is not open. */
void txn_time_out(struct txn *t, int64_t start_ms, int64_t now_ms, struct txn_ids ids,
                  struct txn_answer *out);
/* All markers of this producer and epoch are written. ERR_INVALID_TXN_STATE when no transaction is
 * ending. */
void txn_complete(struct txn *t, struct txn_producer producer, int64_t now_ms, struct txn_ids ids,
                  struct txn_answer *out);
