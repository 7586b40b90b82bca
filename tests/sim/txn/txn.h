/*
 * Transactions, in sim_txn; README.md says what happens.
 *
 *   clients.c      clients with a transactional id, and the outcomes of their transactions
 *   coordinator.c  requests, timeouts and markers, as in broker/core/coordinators/txns.c and
 *                  txn_markers.c
 *   leader.c       a partition's leader, as in broker/core/coordinators/txn_append.c
 *   offsets.c      offsets that groups commit in transactions
 *   check.c        the invariants
 */
#pragma once

#include "coord/metadata/marker_epochs.h"
#include "coord/metadata/txn.h"
#include "coord/metadata/txn_ages.h"
#include "proto/errors.h"

constexpr int TXN_IDS = 2;
constexpr int TXN_PARTITIONS_MAX = 3;

struct sim;
struct node;
struct message;
struct queued;
struct proposed;
struct changes;
struct batch_results;
struct buffer;
struct command_txn_producer;
struct image_slot;

/* The state of a transactional id in a node's metadata. */
struct txn_view {
    enum txn_state state;
    int64_t producer_id;
    int16_t epoch;
    int8_t version;
    int64_t start_ms, updated_ms;
    int32_t timeout_ms;
    uint32_t partitions; /* one bit each */
    struct txn_marker marker;
};

/* The last transaction that a transactional id began. */
struct txn_opened {
    int64_t producer_id;
    int16_t epoch;
    int64_t ms;
};

/* The node that made the last decision for a transactional id. */
struct txn_decider {
    int node;
    int64_t taken_ms; /* when the node took the client's request */
};

/* A transaction that a coordinator is ending, as it was stored when the ending began. */
struct txn_ending {
    bool active, completing;
    struct txn_view txn;
    int32_t slot_epoch;
    uint32_t open; /* partitions whose marker is not written */
    int64_t marker[TXN_PARTITIONS_MAX];
    int64_t due_ms[TXN_PARTITIONS_MAX]; /* when to send it, or to send it again */
    int64_t complete_ms;
};

/* A node's state as transaction coordinator. */
struct txn_coordinator {
    struct txn_ending endings[TXN_IDS];
    struct txn_ages ages;
    struct marker_epochs epochs;
    int64_t scan_ms;
};

/* A client's records for one partition, which are sent one at a time. */
struct txn_sending {
    int left;
    int64_t record; /* the record in flight; -1: none */
    int64_t request;
    int64_t at_ms; /* when to send next */
    int32_t sequence;
};

/* A client with a transactional id. */
struct txn_client {
    int phase;
    int64_t producer_id;
    int16_t epoch;
    int64_t request; /* the request whose answer it waits for */
    int64_t at_ms;   /* when it acts next */
    struct txn_sending sendings[TXN_PARTITIONS_MAX];
    int64_t offset; /* the offset that this transaction commits; -1: none yet */
    int64_t input;  /* the next input to copy */
    bool copies, commit;
};

struct txn_record {
    int64_t producer_id;
    int16_t epoch;
    int client, index;
    int64_t input;  /* the input that it copies; -1: none */
    int64_t offset; /* -1: not acknowledged */
};

/* The outcome of the transaction of a producer id and epoch. */
struct decision {
    int64_t producer_id;
    int16_t epoch;
    bool committed;
};

/* An offset that a transaction commits. The offset is the index in sim.txn_commits. */
struct txn_commit {
    int client;
    int64_t producer_id;
    int16_t epoch;
    int64_t input; /* the first input that was not copied yet */
    bool acked, waits, in_effect;
};

/* clients.c */
void txn_init(struct sim *s);
/* Loads the transactional ids that exist before the first client starts. */
void txn_load(struct sim *s);
void txn_step(struct sim *s);
struct slice txn_name(int i);
void txn_changed(struct sim *s, struct slice id, struct slice value); /* in the metadata */
void txn_told(struct sim *s, const struct message *m);
void txn_produced(struct sim *s, const struct message *m);

/* coordinator.c */
void txn_coordinate(struct sim *s, int n);
void txn_coordinator_clear(struct node *node);
/* The slot of the i-th id, as this node knows it; NULL: the node has no image yet. */
const struct image_slot *txn_slot(const struct sim *s, int n, int i);
void txn_ask_take(struct sim *s, int n, const struct message *m);
void txn_asked(struct sim *s, int n, const struct queued *q, enum error_code err, int64_t value,
               int16_t epoch);
void txn_marked(struct sim *s, int n, const struct message *m);
void txn_completed(struct sim *s, int n, int i, enum error_code err);

/* leader.c */
void txn_marker_take(struct sim *s, int n, struct message *m);
void txn_produce_take(struct sim *s, int n, struct message *m);
void txn_added(struct sim *s, int n, struct message *held, enum error_code err);

/* offsets.c */
int txn_offset_coordinator(const struct sim *s, int i);
/* false: this node does not coordinate the group. */
bool txn_offset_command(struct sim *s, int n, const struct message *m,
                        const struct command_txn_producer *producer, struct buffer *command);
/* Changes in the metadata: an offset waits for its producer's transaction; that transaction
 * ends. */
void txn_offset_waits(struct sim *s, int64_t producer_id, int64_t offset);
void txn_offsets_end(struct sim *s, int64_t producer_id, bool take_effect);
/* The first input that the client's group has not committed. */
int64_t txn_offset_committed(const struct sim *s, int i);

/* check.c */
const struct decision *txn_decision(const struct sim *s, int64_t producer_id, int16_t epoch);
/* Checks what a read_committed consumer of the partition sees. */
void check_txns(struct sim *s, int index);
/* Checks that a completed transaction is open in no partition. */
void check_txn_over(struct sim *s, int64_t producer_id, int16_t epoch);
/* Checks that a replaced coordinator's decision is never applied after its successor's. */
void check_txn_deciders(struct sim *s, const struct proposed *p, const struct changes *changes,
                        const struct batch_results *results);
/* Checks that every input was copied exactly once. */
void check_txn_copies(struct sim *s);
