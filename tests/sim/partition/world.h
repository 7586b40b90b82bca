/*
 * One partition in a cluster of four nodes, and in a second cluster if the seed draws a mirror. See
 * README.md.
 *
 *   run.c         the seed's plan, faults, and the main loop
 *   cluster.c     a cluster's metadata, and the lives of its nodes
 *   fetch.c       reading from a replica, and followers
 *   history.c     what producers write, and what of it is committed
 *   check.c       what consumers and replicas must have of that
 *
 * Three parts bring their own work and checks:
 *
 *   compaction.c  the cleaner, and which records it may remove
 *   tier.c        the jobs of the tier; store.c is their store
 *   mirror.c      the leader that follows the other cluster, and the changes of sides
 */
#pragma once

#include <ucontext.h>

#include "coord/image/image_mirrors.h"
#include "coord/image/image_tier.h"
#include "coord/metadata/metadata.h"
#include "proto/base/ids.h"
#include "replication/log/cleanup/compact.h"
#include "replication/log/log_txn.h"
#include "replication/mirror/mirror_internal.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/job.h"
#include "replication/tier/reader.h"
#include "tests/sim/cli.h"
#include "tests/sim/disk.h"

constexpr int NODES = 4;
constexpr int REPLICAS = 3;
constexpr int KEYS = 60;
constexpr int STEP_MS = 20;
constexpr int START_MS = 1000000;
constexpr int FAULTS_UNTIL_MS = START_MS + 20000;
constexpr int DELETE_DELAY_MS = 500;
#define PREFIX   "cluster/"
#define TOPIC_ID ((struct uuid){{1}})

/* A cluster's producers, counted from its first producer id. */
enum producer_number { IDEMPOTENT, FIRST_TXN, FIRST_RARE = FIRST_TXN + 2, PRODUCERS = 8 };

/* clang-format off */
#define COUNTED(X)                                                                                 \
    X(writes) X(elections) X(unclean) X(crashes) X(freezes) X(wipes) X(old_disks) X(moves)         \
    X(checks) X(purges) X(held) X(anew) X(compacted) X(tombstones_gone) X(markers_gone)            \
    X(switches) X(commits) X(fenced) X(late_puts) X(pages) X(expired) X(deleted) X(tails)          \
    X(remote_reads) X(remote_aborts) X(remote_times) X(read_errors) X(first_copies_anew)           \
    X(raises) X(cuts) X(mirrors_anew) X(losses) X(begins) X(mirrored_from_store) X(recreated)      \
    X(failovers) X(aborts) X(reversals) X(failbacks) X(retries) X(stored_retries) X(same_ids)      \
    X(refusals) X(mirrors) X(all_three) X(simulated_ms)
/* clang-format on */
#define COUNTER_ID(name) COUNTER_##name,
enum counter { COUNTED(COUNTER_ID) COUNTERS };
#define COUNT(w, name, more) ((w)->counters[COUNTER_##name] += (more))

/* One committed offset. */
struct entry {
    /* UNKNOWN: it was gone before a leader of this cluster had it. */
    enum { UNKNOWN, FILLER, RECORD, COMMIT, ABORT } kind;
    struct batch_header header;
    int64_t timestamp;
    int32_t key, value; /* -1: a tombstone */
    bool may_lack;      /* compaction may have removed it */
    bool replaced;      /* by a record that this cluster may never get */
    bool marker_lost;   /* by a cut; a store or a compacted log may know the outcome all the same */
    bool never_copied;  /* a mirror's leader has got a gap here */
    bool was_missed;    /* in the store, for the counters */
};

/* An offset and an epoch name one record, in both clusters. */
struct lost_cause {
    int64_t offset;
    int32_t epoch;
    bool replaced;
};

enum fate { OPEN, COMMITTED, ABORTED, EITHER };

/* A Fetch that was answered, and whose answer is on its way. */
struct flight {
    bool flies;
    int64_t sent_ms; /* only of a mirror's */
    struct follower_fetch fetch;
    struct fetched answer;
    struct partition_read read;
    struct buffer bytes;
};

/* A job of the tier waits for the store, so it has a stack of its own. */
struct runner {
    ucontext_t own, caller;
    void *stack;
    enum tier_task task; /* TIER_NOTHING: there is none */
    int awaited;         /* calls and commits */
    struct tier_options options;
    struct tier_work work;
};

struct node {
    struct world *w;
    struct cluster *c;
    int id;
    char name[3];
    struct disk *disk, *old_disk, *cache_disk;
    struct fs fs, cache_fs;
    struct partition *p; /* NULL: the node is down */
    struct image *img;   /* whose roles it has taken over */
    int64_t broker_epoch, back_ms, frozen_until_ms;
    int64_t cleaned_offset, high_watermark; /* as in its checkpoints */
    int32_t agreed_epoch; /* the leader epoch in which its log last agreed with the leader's */
    int64_t reading;      /* where its consumer goes on */
    struct flight follows, mirrors;
    int64_t copy_began_ms,
        copy_purges; /* of a mirror's new copy; how often the source had purged */
    struct compaction *compaction;
    int cleaner_pace; /* it begins a round in one of so many steps */
    int copy_pace;    /* likewise, it takes an answer while it is outside the ISR */
    struct store store;
    struct tier_reader reader;
    struct runner job;
    bool dying;
};

struct stored {
    char key[STORE_KEY_SIZE];
    struct buffer bytes;
    int64_t named_ms; /* when the head was last seen to name it; 0: never */
};

struct cluster {
    struct world *w;
    char name;
    bool has_store;
    struct metadata *m;
    struct image *img;
    int64_t index;
    struct buffer command; /* for SUBMIT */
    struct node nodes[NODES];
    int64_t first_id;     /* of its producers */
    int64_t old_id;       /* the first that it gave out before it had a mirror */
    int16_t unclean_step; /* of its last unclean election */

    VEC(struct entry) history;
    int64_t
        history_end_max; /* entries that were cut stay in the memory until others replace them */
    int32_t epoch;       /* of the leader from which the history is learned */
    int32_t cut_epoch;   /* the last leader epoch that may remove committed records; -1: none */
    int64_t skipped_end; /* its last failback had to begin here, after the mirror end; 0: no */

    int64_t outage_until_ms;    /* of its store */
    VEC(struct stored) objects; /* by key */
    VEC(struct event *) events;
};

struct plan {
    int fault_ms, away_ms, level;
    bool unclean, deletes;
    int tombstones; /* one of so many records is one; if they are rare, markers go alone */
    struct partition_config config;
    /* compaction */
    bool compacts;
    bool heeds_isr; /* if not, nodes purge as if their metadata were old */
    int wait_ms, map_bytes;
    /* the tier */
    bool stores[2], switches;
    int store_ms;
    int late_ms;    /* for so long the tier is off, and replicas compact their own logs */
    int point_ms;   /* between two restore points; 0: there are none */
    int wrong_node; /* its clock is ahead until the faults end, and it knows; -1: none */
    /* the mirror */
    bool mirrors, keeps_longer;
    bool old_followers; /* as in older releases, they do not compare their logs first */
    int change_ms;
};

struct world {
    struct rng rng;
    int64_t now_ms;
    struct plan plan;
    bool healing; /* the faults have ended */
    bool quiet;   /* the writes, too */
    struct cluster clusters[2];
    struct cluster *active, *passive; /* passive: NULL without a mirror */
    int32_t values;                   /* that were written */
    int64_t deleted_offset;           /* records below it were given up with good reason */
    int64_t line_cut_until_ms;        /* between the clusters */
    int64_t promised_end;             /* of the source at a planned promotion; 0 after any loss */
    bool orphans_may_stay;            /* a replica may have led before it had cut them */
    bool mirror_stopped;              /* for good, so the operator deletes its topic */
    bool is_reused[PRODUCERS]; /* a second producer has written with this one of the old ids */
    /* Records that compaction was allowed to remove, by what an election or failover has lost. */
    VEC(struct lost_cause) lost_causes;
    int64_t *counters;
    char *failure;
};

/* run.c */
void fail(struct world *w, const char *fmt, ...) PRINTF(2, 3);
void trace(const struct world *w, const char *fmt, ...) PRINTF(2, 3);
int draw(struct world *w, int below);

/* cluster.c */
/* `source` is NULL, or the cluster whose topic it mirrors. */
void cluster_init(struct cluster *c, struct world *w, char name, const struct cluster *source);
void cluster_deinit(struct cluster *c);
/* Applies c->command at once. *number is its value, if `number` is not NULL. */
enum error_code submit(struct cluster *c, int64_t *number);
#define SUBMIT(c, name, type, ...)                                                                 \
    (command_encode_##name(&(c)->command, &(struct type){__VA_ARGS__}), submit(c, nullptr))
const struct image_topic *topic_of(const struct cluster *c);
const struct image_partition *state_of(const struct cluster *c);
struct partition_tier head_of(const struct cluster *c);
/* The node that leads by the newest metadata, if it knows that; else NULL. */
struct node *leader_of(struct cluster *c);
bool hosts(const struct node *node);
bool in_isr(const struct node *node);
bool runs(const struct node *node); /* it is neither down nor frozen, and its disk works */
void node_start(struct node *node);
void node_crash(struct node *node);
void node_apply(struct node *node);
void node_flush(struct node *node);
/* Does what a call of a leader has asked for. */
void node_react(struct node *node, const struct partition_effects *fx);
/* An error is fine only if the node's disk has stopped. The main loop then crashes the node. */
void node_expect(struct node *node, int err, const char *doing);

/* fetch.c */
/* Reads from the disk, or for a consumer also from the store. Appends the batches to `bytes`. */
enum error_code node_read(struct node *node, const struct tier_wish *wish, int32_t last_epoch,
                          struct partition_read *read, struct buffer *bytes);
/* Answers f->fetch. */
void serve(struct node *leader, enum partition_read_upto upto, struct flight *f);
void follower_step(struct node *node);

/* history.c */
int64_t history_end(const struct cluster *c);
struct entry entry_of(struct slice batch, const struct batch_header *h, const struct record *r);
struct record_iter records_of(struct slice batch);
bool entry_is_marker(const struct entry *e);
/* Whether a batch that a replica has is the committed one, or what compaction has left of it. */
bool history_has(const struct cluster *c, struct slice batch, const struct batch_header *h);
enum fate fate_of(const struct cluster *c, int64_t offset);
/* The newest leader epoch may remove committed records. */
void history_allow_cut(struct cluster *c);
void history_lead(struct node *node, bool has_cut);
void history_learn(struct node *node);
/* Appends the batch that has these records, with the producer of `h`. */
enum error_code batch_write(struct node *node, const struct batch_header *h,
                            const struct entry *records, int count,
                            struct partition_append_result *out);
void records_write(struct node *node, const struct log_producer *producer, bool transactional);
void producers_step(struct node *node);

/* check.c */
/* Whether its log has to agree with the history. */
bool is_asked(const struct node *node);
/* These batches must be all that c has committed from `from` to `end`. Of a store, and finally,
 * more is asked: see compaction_check(). */
enum copy { COPY_REPLICA, COPY_STORE, COPY_FINAL_STORE };
void check_copy(struct cluster *c, const char *who, struct slice batches, int64_t from, int64_t end,
                enum copy copy);
/* All that the replica serves from `from` on, against the history of c. */
void check_replica(struct node *node, struct cluster *c, int64_t from);
void check_step(struct node *node);

/* compaction.c */
void compaction_plan(struct world *w);
void compaction_step(struct node *node);
void compaction_stop(struct node *node);
bool compaction_may_remove(struct cluster *c, int64_t offset);
/* An unclean election is about to end the history at `end`. */
void compaction_note_loss(struct cluster *c, int64_t end);
/* After a failover, the records that had replaced what this copy never got may never come. */
void compaction_note_failover(struct cluster *c);
/* Whether a later record with its key lets the record go. */
bool compaction_may_replace(const struct cluster *c, int64_t offset);
/* present[offset] tells which records from `from` to `end` a copy has. Returns the end of the last
 * tombstone that it has purged. */
int64_t compaction_check(struct cluster *c, const char *who, const bool *present, int64_t from,
                         int64_t end, enum copy copy);

/* tier.c */
void tier_plan(struct world *w);
void tier_start(struct node *node);
void tier_stop(struct node *node);
void tier_step(struct node *node);
void tier_operate(struct cluster *c);
void tier_toggle(struct cluster *c);
enum error_code tier_commit(struct cluster *c, const struct tier_commit *commit);
/* Appends the batches that end within [from, end), of those that the head names. Returns how many
 * objects it has read. `out` may be NULL. */
size_t tier_walk(struct cluster *c, int64_t from, int64_t end, struct buffer *out);
/* Here and below: NULL, or what has yet to happen after the faults. */
const char *tier_unfinished(struct cluster *c);
void tier_check_objects(struct cluster *c, enum copy copy);

/* store.c */
struct store store_of(struct node *node);
void store_commit(struct node *node, const struct tier_change *change, enum error_code *result);
/* Ends what is due. */
void store_step(struct cluster *c);
/* Cancels a node's calls and commits. They may still take effect. */
void store_cancel(struct node *node);
struct stored *store_find(const struct cluster *c, const char *key);
void store_deinit(struct cluster *c);

/* mirror.c */
void mirror_plan(struct world *w);
void mirror_begin(struct cluster *c, const struct cluster *source, struct create_topic topic);
void mirror_step(struct node *node);
void mirror_operate(struct world *w);
/* A producer of the other cluster, or with one of its ids, writes to this promoted leader. */
void mirror_write(struct node *node);
/* The node has just taken a role. Its log ended at `end` before, with a record of `last_epoch`. */
void mirror_check_role(struct node *node, int64_t end, int32_t last_epoch);
const char *mirror_unfinished(struct world *w);
void mirror_check_end(struct world *w);
