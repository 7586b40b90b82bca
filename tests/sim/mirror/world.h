/*
 * Two clusters with one partition. One is written to, and the other one mirrors it. See README.md.
 *
 *   run.c      the seed's plan, faults, the changes of sides, and the main loop
 *   cluster.c  a cluster's metadata, and its nodes
 *   fetch.c    followers, and the leader that follows the other cluster
 *   tier.c     a cluster's store, and the jobs that fill it
 *   check.c    what clients write, and what the logs must have
 */
#pragma once

#include "coord/image/image_mirrors.h"
#include "coord/metadata/metadata.h"
#include "proto/base/map.h"
#include "replication/partition/partition_mirror.h"
#include "replication/tier/job.h"
#include "tests/sim/cli.h"
#include "tests/sim/disk.h"

#define NODES     3
#define KEYS      16
#define PRODUCERS 3 /* the first is only idempotent, the others have transactions */
#define MIRROR    SLICE("other")

#define COUNTED(X)                                                                                 \
    X(writes)                                                                                      \
    X(crashes)                                                                                     \
    X(unclean)                                                                                     \
    X(raises)                                                                                      \
    X(cuts)                                                                                        \
    X(anew)                                                                                        \
    X(losses)                                                                                      \
    X(begins)                                                                                      \
    X(heads)                                                                                       \
    X(tails)                                                                                       \
    X(store_reads)                                                                                 \
    X(stored_ends)                                                                                 \
    X(failovers)                                                                                   \
    X(aborts) X(reversals) X(failbacks) X(retries) X(same_ids) X(refusals) X(simulated_ms)
#define COUNTER_ID(name) COUNTER_##name,
enum counter { COUNTED(COUNTER_ID) COUNTERS };
#define COUNT(w, name) ((w)->counters[COUNTER_##name]++)

/* A Fetch that was answered, and whose answer is on its way. */
struct flight {
    bool flies;
    struct follower_fetch fetch;
    struct fetched answer;
    int64_t stable_offset;
    struct log_purges purges;
    struct buffer bytes;
};

struct node {
    struct disk *disk;
    struct fs fs;
    struct partition *partition; /* NULL: it is down */
    struct image *img;           /* whose roles it has taken over */
    int64_t broker_epoch, cleaned_offset, back_ms;
    int64_t high_watermark; /* as in its checkpoint */
    struct flight follows, mirrors;
    struct tier_work work;
};

struct cluster {
    struct world *w;
    char name;
    struct metadata *m;
    struct image *img;
    int64_t index;
    struct buffer command; /* for SUBMIT */
    struct node nodes[NODES];
    struct map objects; /* of its store: key -> struct buffer */
    int64_t first_id;   /* of its producers */
    int64_t old_id;     /* one that it gave out before it had a mirror */
    bool was_cut;       /* committed records were removed */
    bool orphaned;      /* the other cluster has failed over, and this one does not know */
};

struct world {
    struct rng rng;
    int64_t now_ms;
    /* the plan */
    int fault_ms, away_ms, change_ms;
    bool compacts, deletes, loses, keeps_longer, tiers;

    bool healing;
    bool stored_end; /* a store has what had to be cut, so an operator would delete that topic */
    int64_t cut_until_ms; /* the line between the clusters */
    struct cluster clusters[2];
    struct cluster *active, *passive;
    int64_t deleted_offset; /* the highest log start that a leader had */
    int64_t promised_end;   /* of the source at a planned promotion; 0 after any loss */
    char differs[16];       /* the replica that was last found to differ */
    int64_t *counters;
    char *failure;
};

extern const struct uuid TOPIC_ID;

/* run.c */
void fail(struct world *w, const char *fmt, ...) PRINTF(2, 3);
void trace(const struct world *w, const char *fmt, ...) PRINTF(2, 3);
int draw(struct world *w, int below);

/* cluster.c */
void cluster_init(struct cluster *c, struct world *w, char name);
void cluster_deinit(struct cluster *c);
/* Applies the command at once. *number is its value, if `number` is not NULL. */
enum error_code submit(struct cluster *c, struct buffer *command, int64_t *number);
#define SUBMIT(c, name, type, ...)                                                                 \
    (command_encode_##name(&(c)->command, &(struct type){__VA_ARGS__}),                            \
     submit(c, &(c)->command, NULL))
const struct image_topic *topic_of(const struct cluster *c);
/* The node that leads by the newest metadata, if it knows that; -1: none. */
int leader_of(const struct cluster *c);
void node_start(struct cluster *c, int n);
void node_crash(struct cluster *c, int n);
void node_apply(struct cluster *c, int n);
void node_flush(struct cluster *c, int n);
void node_compact(struct cluster *c, int n);
void node_react(struct cluster *c, int n, const struct partition_effects *fx);
/* An error is fine only if the node's disk has stopped. */
void node_expect(struct cluster *c, int n, int err, const char *doing);

/* fetch.c */
void follower_step(struct cluster *c, int n);
void mirror_step(struct cluster *c, int n, struct cluster *source);

/* tier.c */
struct partition_tier head_of(const struct image_partition *p);
void tier_step(struct cluster *c, int n);
/* Appends the batches that end within [from, end), of those that the replica's head names. */
void store_read(const struct cluster *c, const struct partition *p, int64_t from, int64_t end,
                struct buffer *out);
void store_deinit(struct cluster *c);

/* check.c */
void write_one(struct cluster *c, int n);
void transactions_end(struct cluster *c, int n);
/* What must be true of a node that has just taken over a role, or copied records. */
void check_node(struct cluster *c, int n);
/* The log ended at `offset`, and the source has answered with later records. */
void check_gap(struct cluster *c, int n, int64_t offset);
/* Copies the offset of a group that has read all at the source. */
void check_group_offset(struct world *w);
/* NULL, or how the replica differs from the active cluster's leader. */
const char *difference(struct world *w, struct cluster *c, int n);
