/* What the files of this folder share. */
#pragma once

#include "broker/features/tier/store/store_open.h"
#include "broker/features/tier/tiers.h"
#include "broker/observe/events/from_log.h"
#include "proto/base/map.h"
#include "proto/base/work_queue.h"
#include "proto/reason.h"
#include "replication/tier/reader.h"

struct lost_topic {
    struct uuid id;
    int64_t until_ms; /* its objects stay that long */
};

/* Another cluster that uses this one's folder in the store. */
enum rival { RIVAL_SUCCESSOR, RIVAL_TWIN, RIVALS };

struct tiers {
    /* constant */
    struct services parts;
    struct store_host host;
    struct tier_reader reader; /* its prefix is set once, before a replica has a role */
    struct tier_hands hands;
    struct work_queue *workers;
    struct restore_points *points; /* NULL: none are written */
    pthread_t thread;
    struct rest rest;
    char own_id[UUID_TEXT_SIZE]; /* which this broker proposes for the store */
    atomic_bool stopping, woken;
    int cache_dir; /* the log folder that has the cache; only `thread` changes it */

    struct mutex lock;
    /* guarded by lock */
    bool has_prefix;
    struct map slots; /* of tiered partitions (schedule.c); only `thread` changes the table */
    int store_jobs;   /* running jobs that need the store */
    const struct slot *compacting; /* it has this node's one round of compaction, or is NULL */
    int failures;                  /* of the store, in a row */
    int64_t retry_ms, failing_since_ms, told_ms;
    char reason[STORE_REASON_SIZE];
    int64_t paid_us; /* uploads have used their rate up to this time */
    int64_t bytes_per_second;
    struct tiers_calls calls[STORE_OPS];
    /* ownership.c, guarded by lock */
    int64_t rival_since_ms[RIVALS]; /* 0: there is none */
    bool ownership_busy;
    char checked_id[UUID_TEXT_SIZE]; /* of the store, in the last chore */
    bool verified;                   /* the store is the cluster's, and knows this generation */
    int64_t verify_ms;               /* when that is checked again */
    int64_t count;     /* the last one that this process has committed; belongs to the chore */
    int64_t topics_ms; /* when the objects of deleted topics are looked for */
    bool topics_again; /* a topic was deleted after that was set */
    VEC(struct lost_topic) lost;
};

/* tiers.c */
void tiers_wake(struct tiers *t); /* any thread */
struct tier_options tiers_options(struct tiers *t, const struct image *img);
const char *tiers_log_dir(const struct tiers *t); /* the first one that works */
enum error_code tiers_submit(struct tiers *t, struct buffer *command);
/* Commits a setting of TIER_RESOURCE. */
enum error_code tiers_set(struct tiers *t, const char *name, int64_t number);
/* Notes how a job ended that needed the store. Returns true if its failure is to be logged. */
bool tiers_note(struct tiers *t, const struct tier_outcome *outcome) HOLDS(t->lock);

/* schedule.c. Both run on `thread`. */
void schedule_jobs(struct tiers *t, const struct image *img);
void schedule_deinit(struct tiers *t);

/* ownership.c: what is not about one partition. `before` is the image of the last call, or NULL. */
void ownership_tend(struct tiers *t, const struct image *before, const struct image *img);
void ownership_note(struct tiers *t, enum rival rival, bool is_there) HOLDS(t->lock);
/* Looks for a later generation, and notes the result. -EPERM: there is one. */
[[nodiscard]] int ownership_check(struct tiers *t, const struct tier_options *options,
                                  struct tier_outcome *outcome);
/* A rival counts as a failure of the store. */
void ownership_status(struct tiers *t, struct tiers_status *out) HOLDS(t->lock);

/* The hooks in topic_tier.c, metrics_tier.c and why_tier.c. */
enum error_code topic_tier_check(const struct services *s, const struct image *img,
                                 const struct image_topic *before, const struct image_topic *topic,
                                 struct reason *reason);
void metrics_tier_print(const struct services *from, struct exposition *e);
extern const struct log_rule TIER_LOG_EVENTS[];
void tier_replica_facts(void *tiers, struct node_facts_replica *out);
bool why_tier(struct why *w, const struct why_span *s);
