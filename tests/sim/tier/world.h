/*
 * One tiered partition on four nodes. See README.md.
 *
 *   run.c    the seed's plan, the controller, faults, and the main loop
 *   node.c   a replica: its disk, its fetches, its jobs
 *   store.c  the store, and commits on their way to the metadata
 *   check.c  what producers write, what consumers must read, and what the store must have
 *   keys.c   the same for a compacted partition
 */
#pragma once

#include "coord/image/image_tier.h"
#include "coord/metadata/metadata_internal.h"
#include "replication/log/cleanup/compact.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/job.h"
#include "replication/tier/reader.h"
#include "tests/sim/cli.h"
#include "tests/sim/disk.h"

#define NODES           4
#define PRODUCERS       2 /* with transactions */
#define RARE            7 /* an idempotent producer that seldom writes */
#define KEYS            60
#define PREFIX          "cluster/"
#define DELETE_DELAY_MS 500
#define TOPIC_ID        ((struct uuid){{1}})

enum counter {
    WRITES,
    ELECTIONS,
    UNCLEAN,
    CRASHES,
    FREEZES,
    MOVES,
    SWITCHES,
    COMMITS,
    FENCED,
    LATE_PUTS,
    PAGES,
    EXPIRED,
    DELETED,
    TAILS,
    REMOTE_READS,
    REMOTE_ABORTS,
    REMOTE_TIMES,
    READ_ERRORS,
    COMPACTED,
    TOMBSTONES_GONE,
    MARKERS_GONE,
    COPIED_ANEW,
    SIMULATED_MS,
    COUNTERS
};

/* One committed offset. */
struct truth {
    struct batch_header header;
    int64_t timestamp;
    bool aborts; /* a marker that does */
    /* if the partition is compacted */
    int32_t key, value; /* -1: a tombstone */
    bool may_lack, was_missed;
    bool marker_lost; /* in an unclean election; the store may know the outcome all the same */
};

/* A job runs on a thread of its own, but only while the main thread waits for it. */
struct runner {
    pthread_t thread;
    sem_t go, back;
    enum tier_task task; /* TIER_NOTHING: there is none */
    bool ended;
    int awaited; /* calls and commits */
    struct tier_options options;
};

struct node {
    struct world *w;
    int id;
    struct disk *disk, *cache_disk;
    struct fs fs, cache_fs;
    struct replica r; /* its partition is NULL while the node is down, or has no replica */
    struct store store;
    struct tier_reader reader;
    struct tier_work work;
    struct runner job;
    struct compaction *compaction; /* of its own log, before the tier is on */
    int64_t cleaned_offset;
    bool dying;
    bool never_crashed; /* since its disk was empty */
    int64_t broker_epoch, back_ms, frozen_until_ms;
    int64_t reading; /* where its consumer goes on */
};

struct stored {
    char key[STORE_KEY_SIZE];
    struct buffer bytes;
    int64_t named_ms; /* when the head was last seen to name it; 0: never */
};

struct event;

struct world {
    struct rng rng;
    int64_t now_ms;
    /* the plan */
    int fault_ms, away_ms, store_ms;
    bool unclean, switches, compacts;
    int64_t late_ms; /* until then the tier is off, and replicas compact their logs */
    int map_bytes;
    int point_ms;   /* between two restore points; 0: there are none */
    int wrong_node; /* its clock is ahead until the faults end, and it knows; -1: none */
    struct partition_config config;

    bool healing;
    int64_t outage_until_ms;
    struct node nodes[NODES];
    struct partition_state state; /* without the head */
    struct metadata *metadata;
    int last_leader;
    int64_t local_only_until; /* records below it may be gone, because the tier was switched off */
    int32_t sequence;
    VEC(struct truth) truth;
    VEC(struct stored) objects; /* by key */
    VEC(struct event *) events;
    int64_t *counters;
    char *failure;
};

/* run.c */
void fail(struct world *w, const char *fmt, ...) PRINTF(2, 3);
void trace(const struct world *w, const char *fmt, ...) PRINTF(2, 3);
int draw(struct world *w, int below);
bool in_isr(const struct world *w, int n);
struct partition_tier head_now(const struct world *w);
/* Does what a call of a leader has asked for. */
void leader_react(struct world *w, int n, const struct partition_effects *fx);
enum error_code metadata_commit(struct world *w, const struct tier_commit *c);

/* node.c */
void node_open(struct world *w, int n);
void node_close(struct world *w, int n);
void node_apply(struct world *w, int n);
void node_flush(struct world *w, int n);
void node_fetch(struct world *w, int n);
void node_work(struct world *w, int n);
/* Reads a range of this file system, and releases it. */
void range_take(const struct fs *fs, const struct file_range *range, struct buffer *bytes);

/* store.c */
struct store store_of(struct node *node);
void store_commit(struct node *node, const struct tier_change *change, enum error_code *result);
/* Ends what is due. */
void store_step(struct world *w);
/* Cancels a node's calls and commits. They may still take effect. */
void store_cancel(struct node *node);
struct stored *store_find(const struct world *w, const char *key);
void store_deinit(struct world *w);

/* keys.c */
void keys_append(struct world *w, struct batch_builder *b, int64_t timestamp);
void keys_learn(struct world *w, struct slice batch, const struct batch_header *h);
void keys_cut(struct world *w); /* after an unclean election */
bool keys_may_lack(struct world *w, int64_t offset);
/* Checks the offsets from `from` to the batch's end, which it returns. `present` may be NULL. */
int64_t keys_check_batch(struct world *w, int64_t from, struct slice batch,
                         const struct batch_header *h, bool *present);
/* finally: all is compacted. */
void keys_check_store(struct world *w, bool finally);

/* check.c */
void write_one(struct world *w, int n);
void truth_learn(struct world *w, int n);
/* After an unclean election. */
void truth_cut(struct world *w, int n);
void check_read(struct world *w, int n);
void check_time(struct world *w, int n);
void check_producer(struct world *w, int n);
void check_retention(struct world *w, int n, int64_t start_offset);
/* Fails if the head names what the store lacks. Returns how many keys it names. */
size_t check_named(struct world *w);
