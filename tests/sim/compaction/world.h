/*
 * One compacted partition on four nodes. See README.md.
 *
 *   run.c    the seed's plan, the controller, faults, and the main loop
 *   node.c   a replica: its disk, its fetches, its compaction
 *   check.c  what the producers write, and what a consumer must read
 */
#pragma once

#include "proto/base/vec.h"
#include "replication/log/cleanup/compact.h"
#include "replication/partition/partition.h"
#include "tests/sim/cli.h"
#include "tests/sim/disk.h"

#define NODES     4
#define KEYS      24
#define PRODUCERS 2

enum counter {
    WRITES,
    ELECTIONS,
    CRASHES,
    INSIDE,
    WIPES,
    OLD_DISKS,
    MOVES,
    PURGES,
    HELD,
    ANEW,
    CHECKS,
    SIMULATED_MS,
    COUNTERS
};

/* One offset of the log, as if it were never compacted. */
struct entry {
    enum { VALUE, TOMBSTONE, COMMIT, ABORT } kind;
    int key;
    int producer; /* -1: no transaction */
};

struct node {
    struct disk *disk, *old_disk;
    struct fs fs;
    struct partition *partition; /* NULL: the node is down, or has no replica */
    int64_t broker_epoch;
    int64_t cleaned_offset; /* as in the node's checkpoint */
    int64_t back_ms;
    int32_t fetched_epoch; /* the leader epoch in which its log last agreed with the leader's */
    struct compaction *compaction;
};

struct world {
    struct rng rng;
    int64_t now_ms;
    int fault_ms, away_ms, wait_ms; /* the plan */
    bool heeds_isr;                 /* if not, nodes purge as if their metadata were old */
    bool healing;
    struct node nodes[NODES];
    struct partition_state state;
    int last_leader;
    VEC(struct entry) entries;
    int64_t committed;
    int64_t *counters;
    char *failure;
};

/* run.c */
void fail(struct world *w, const char *fmt, ...) PRINTF(2, 3);
void trace(const struct world *w, const char *fmt, ...) PRINTF(2, 3);
bool in_isr(const struct world *w, int n);
/* Does what a call of the leader has asked for. */
void leader_react(struct world *w, const struct partition_effects *fx);

/* node.c */
void node_open(struct world *w, int n);
void node_close(struct world *w, int n);
void node_flush(struct world *w, int n);
void node_fetch(struct world *w, int n);
void node_compact(struct world *w, int n);

/* check.c */
void write_one(struct world *w);
void check_replica(struct world *w, int n);
