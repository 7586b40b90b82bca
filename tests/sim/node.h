/*
 * Declarations shared by the files that simulate a node:
 *
 *   node.c     the process: disk, start and stop, registration, messages
 *   replica.c  a replica: log, role, flush      fetch.c    replication
 *   produce.c  a leader's appends               submit.c   commands for the metadata log
 *   reports.c  what the metadata is told about replicas
 *   journaling.c  the journal
 *   folder.c   the log folder: startup, checkpoints, the table of replicas
 *   group.c, txn/coordinator.c, txn/leader.c: the node's part in groups and transactions
 */
#pragma once

#include "replication/partition/sender.h"
#include "tests/sim/sim.h"

constexpr int64_t WALL_MS =
    INT64_C(20000) * 24 * 3600 * 1000; /* the wall clock when the simulation begins */

/* clocks.c */
int64_t node_wall_ms(const struct sim *s, int n);
/* The timestamp that the node writes into the metadata. */
int64_t node_stamp_ms(struct sim *s, int n);

/* node.c: crashes the node and restores what its disk lost of this replica. */
void node_put_back(struct sim *s, struct replica *r);

/* replica.c */
/* Opens the replica's log. Afterwards the replica has no role yet, or is offline. */
void replica_open(struct sim *s, struct replica *r);
/* The same at the node's start. Without a log it is offline until replica_expect(). */
void replica_load(struct sim *s, struct replica *r);
/* Compares what the start found with the first image. */
void replica_expect(struct sim *s, struct replica *r, const struct image *img);
/* Flushes the log and writes its checkpoint. */
enum error_code replica_close(const struct sim *s, struct replica *r);
/* The flush that is under way; NULL: none. */
struct message *replica_flush(const struct sim *s, const struct replica *r);
void replica_apply(struct sim *s, struct replica *r, const struct image *img);
void replica_react(struct sim *s, struct replica *r, const struct partition_effects *fx);
void replica_storage(struct sim *s, struct replica *r, enum error_code err, const char *doing);
void replica_flushed(struct sim *s, struct replica *r, struct message *m);
void replica_step(struct sim *s, struct replica *r);
/* Removes the files of segments that retention deleted before the checkpoints were written. */
void replica_remove_deleted(struct sim *s, struct replica *r);

/* reports.c: tells the metadata what it lacks about the node's replicas. */
void reports_step(struct sim *s, int n);

/* fetch.c */
void fetch_send(struct sim *s, struct replica *r);
enum error_code fetch_append(struct sim *s, struct replica *r, struct message *m);
/* With `stream`, it reads where that has ended. `proves`: the follower has just told its
 * position. */
struct message *fetch_answer(struct sim *s, struct replica *r, const struct message *m,
                             const struct sender_part *stream, bool proves);
void fetch_take(struct sim *s, struct replica *r, struct message *m);

/* produce.c: answers waiting requests once their records are replicated, or cannot be. */
void produce_check(struct sim *s, struct replica *r);

/* submit.c */
void submit_step(struct sim *s, int n);
void submit_results(struct sim *s, int n, const struct batch_results *results);
void submit_clear(struct node *node);
