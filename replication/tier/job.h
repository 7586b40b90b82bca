/*
 * What the leader of a tiered partition does in the store: upload, write pages, apply retention,
 * compact, delete garbage. A job is plain code that waits for the store and for its commit. It
 * holds the replica's lock only for moments. A partition has one job at a time.
 *
 * A job may be cut short anywhere, and its leader may have been replaced long ago. README.md says
 * why that does no harm.
 */
#pragma once

#include "replication/log/cleanup/age_clock.h"
#include "replication/partition/replica.h"
#include "replication/tier/index.h"

enum store_op { STORE_PUT, STORE_GET, STORE_LIST, STORE_DELETE, STORE_OPS };

/* The next head. It counts only in this leader epoch, and on this version. */
struct tier_change {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch;
    int64_t version;
    int64_t start_offset;
    int64_t end_offset; /* -1: the head is emptied, and begins a new life */
    int32_t last_epoch;
    int64_t bytes, objects;
    struct slice index;
};

struct tier_hands {
    void *arg;
    /* Runs these calls side by side, and returns when all have ended. */
    void (*call)(void *arg, enum store_op op, struct store_call *calls, int count);
    /* Waits for the outcome. After an error the change may still take effect. */
    enum error_code (*commit)(void *arg, const struct tier_change *change);
    /* Checks a range of the log, and reports damage, as read_check() does. May be NULL. */
    enum error_code (*check)(struct replica *r, struct log_read *read);
    int64_t (*now_ms)(void *arg); /* monotonic */
};

/* log.cleaner.* */
struct tier_cleaner {
    int64_t map_bytes_max; /* 0: nothing is compacted */
    int64_t backoff_ms, bytes_per_second;
    const struct fs *fs;
    const char *path; /* of the object that is being made; a node has one round at a time */
};

struct tier_options {
    char prefix[TIER_PREFIX_SIZE];
    int64_t generation;
    struct age age;
    int64_t object_bytes, chunk_bytes;
    int64_t upload_ms, retention_check_ms, delete_delay_ms, sweep_ms;
    int fanout;      /* TIER_FANOUT, except in tests */
    int uploads_max; /* objects of one job, up to TIER_UPLOADS_MAX */
    int64_t point;   /* changes with each restore point; -1: none are written */
    bool may_read;   /* the store is known to be the cluster's, even if it is not written to */
    bool reads_footers_only; /* remote.storage.read.back.all=false */
    struct tier_cleaner cleaner;
};

constexpr int TIER_UPLOADS_MAX = 4;

/* What is deleted once it has been unreachable for delete_delay_ms. */
struct tier_floor {
    int64_t start_offset, life;
};

/* A copy of an earlier head. What compaction had replaced by then may be deleted later. */
struct tier_past {
    int64_t version, replaced_version;
    int64_t start_offset, end_offset;
    struct buffer index;
};

/* No compaction is due while the head and the settings are these, until a time of struct age. */
struct tier_calm {
    int64_t version, until_ms;
    int64_t held_offset; /* or the head's end, if that is lower */
    int64_t min_lag_ms, max_lag_ms;
    double ratio;
};

struct tier_read_back {
    int64_t look_offset, look_ms; /* the next footer; when it begins with the first one again */
    struct tier_entry suspect;    /* it could not be read in the last try */
    int failures;
    int64_t retry_ms;
    bool may_write;
    bool was_last; /* of the jobs that need the store */
};

/* What a replica remembers between jobs. It is all zero at first, and losing it does no harm. */
struct tier_work {
    bool begun;
    int32_t leader_epoch;
    int failures;
    int64_t retry_ms;
    int64_t awaited_version, awaited_until_ms; /* a commit is on its way to the partition */
    /* What waits for its upload: these offsets, these bytes, since then. */
    int64_t waiting_from, waiting_end, waiting_bytes, waiting_since_ms;
    bool upload_due;
    int64_t retention_ms;
    struct tier_entry oldest; /* the first object, as long as the start is oldest_at */
    int64_t oldest_at;
    struct tier_floor noted, ripe, swept;
    int64_t noted_ms;
    int64_t life, life_point; /* the head's life, and the last restore point seen */
    int life_points;          /* how many there were in that life, up to 2 */
    bool has_swept;           /* since the last upload */
    int64_t search_ms;        /* when orphans are looked for next */
    struct tier_past noted_past, ripe_past;
    int64_t past_ms, past_point; /* when noted_past was taken; the last restore point seen */
    int past_points;             /* how many there were since */
    bool past_is_swept;
    struct tier_round *round; /* of compaction; NULL: none runs */
    struct tier_calm calm;
    int64_t compact_ms; /* its next step is not before this */
    int compact_failures;
    bool has_compacted; /* in the last job that needed the store */
    struct tier_read_back read_back;
    int leave_tries;
    int64_t early_ms; /* retention may run then, to leave the tier or to follow a mirror's start */
};

/* Frees its memory, and makes it all zero. */
void tier_work_deinit(struct tier_work *work);

enum tier_task {
    TIER_NOTHING,
    TIER_RETENTION,
    TIER_PAGE,
    TIER_UPLOAD,
    TIER_SWEEP,
    TIER_COMPACT,
    TIER_CHECK,
    TIER_READ_BACK /* the only one that followers have, too */
};

/* Call it periodically for each replica of a topic that is or was tiered, under its lock, unless it
 * has a job. Without `store_works`, nothing is chosen that writes there. */
enum tier_task tier_next_task(struct tier_work *work, struct partition *p,
                              const struct tier_options *options, int64_t now_ms, bool store_works);

struct tier_outcome {
    int err;           /* 0, -ESTALE if the partition has changed meanwhile, or another -errno */
    bool store_failed; /* the error is the store's */
    char reason[STORE_REASON_SIZE];
};

struct tier_outcome tier_run(enum tier_task task, struct tier_work *work, struct replica *r,
                             const struct tier_options *options, const struct tier_hands *hands);
