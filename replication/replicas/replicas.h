/*
 * All replicas of this node, and what surrounds their pure logic: the flush threads (group commit),
 * the background thread (ticks, retention, checkpoints) and the requests that wait for a partition.
 *
 * The broker's wiring brings the decisions of the metadata here. It calls replicas_apply() and
 * replicas_remove() from one thread at a time, in the order of the metadata. ISR proposals leave
 * through struct replicas_callbacks.
 *
 * Lock order: the table of replicas, then a partition, then its log. The table's lock is private
 * and held briefly. struct replica is reference-counted: replicas_find() takes a reference and
 * replica_unref() returns it, both on any thread.
 */
#pragma once

#include "replication/log/cleanup/age_clock.h"
#include "replication/partition/replica.h"
#include "replication/replicas/cleaner.h"
#include "replication/replicas/scrubber.h"
#include "replication/replicas/traffic.h"

struct replicas;
struct tier_reader;
struct troubles;

struct replicas_callbacks {
    void *arg;
    /* Sends a proposal to the controller. If the controller accepts it, replicas_apply() brings the
     * new ISR. Anything else has to be reported by replicas_proposal_failed(). Called on any
     * thread, maybe with a partition's lock held, so it must only enqueue. */
    void (*propose_isr)(void *arg, const struct isr_proposal *proposal);
    /* This replica is a follower and its appended records are on disk now, so the fetcher may ask
     * for more. Called on any thread; it must only enqueue. */
    void (*follower_flushed)(void *arg, int32_t leader, struct uuid topic_id, int32_t partition);
    /* Asks the leader for about REPAIR_BYTES of this replica's records, from `offset` on. The
     * answer goes to replicas_mend(). Called on any thread; it must only enqueue. */
    void (*fetch_for_repair)(void *arg, struct uuid topic_id, int32_t partition, int32_t leader,
                             int64_t offset);
    /* Reports a broken replica. With `serves` false, its disk failed, and it stays offline until
     * replicas_apply() succeeds. With `serves` true, it has damaged records but still serves. It
     * then leaves the ISR only if other members remain, and it is repaired or fetched anew when the
     * metadata allows that. Called on any thread, maybe with a partition's lock held, so it must
     * only enqueue. */
    void (*replica_failed)(void *arg, struct uuid topic_id, int32_t partition, bool serves);
    /* Roles that replicas_apply() has refused may be possible now. Called like replica_failed(). */
    void (*roles_due)(void *arg);
    /* How many threads may open the logs of one log folder. Called again and again while
     * replicas_load() runs. NULL: options.recovery_threads is used. */
    int (*recovery_threads)(void *arg);
    /* The time for retention and compaction. Called on any thread. NULL: the wall clock. */
    struct age (*age)(void *arg);
};

struct mover_options {
    int64_t bytes_per_second; /* replica.alter.log.dirs.io.max.bytes.per.second; 0: no limit */
};

struct journal_options {
    int64_t bytes;         /* log.journal.bytes; 0: no journal is written */
    int32_t after_flushes; /* log.journal.after.flushes */
    int64_t held_bytes;    /* lowers the budget of held.h; 0: it does not */
    int64_t holding_rate;  /* ring_writes() a second from which appends wait in memory; 0: never */
    int32_t unit;          /* 0, except in simulations: see struct journal_place */
};

struct replicas_options {
    int32_t node_id;
    struct uuid incarnation; /* id of this process, for the clean-shutdown markers */
    const char *const *log_dirs;
    int log_dirs_count;
    int flush_threads;              /* num.flush.threads: at most so many for each log folder */
    int64_t role_wait_ms;           /* replicas_apply() waits so long for a disk; 0: no limit */
    int recovery_threads;           /* num.recovery.threads.per.data.dir; 0: 2 */
    int64_t progress_ms;            /* interval of log lines during a long start; 0: 5000 */
    int64_t close_ms;               /* time for closing the logs cleanly; 0: 20000 */
    int open_files_max;             /* log.open.files.max; 0: half of the process's limit */
    int64_t reserve_bytes;          /* log.dir.reserve.bytes: reserved for a full disk; 0: none */
    int64_t checkpoint_interval_ms; /* replica.high.watermark.checkpoint.interval.ms, 5000 */
    int64_t retention_check_interval_ms; /* log.retention.check.interval.ms, 300000 */
    struct cleaner_options cleaner;
    struct scrubber_options scrubber;
    struct mover_options mover;
    struct journal_options journal;
    struct troubles *troubles; /* may be NULL */
    struct replicas_callbacks callbacks;
};

/* Changes the rate at which replicas are copied between log folders. Any thread. */
void replicas_set_move_rate(struct replicas *rs, int64_t bytes_per_second);
/* Changes all settings but the first two. A new buffer size is for the next log. Any thread. */
void replicas_set_cleaner(struct replicas *rs, const struct cleaner_options *options);

/* The owner of a log folder, as its meta.properties names it. replicas_folder_owner() returns 0,
 * -ENOENT if the folder has no owner yet, or another -errno if the file cannot be read. */
struct folder_owner {
    int32_t node_id;     /* -1: not in the file */
    char cluster_id[64]; /* "": not in the file */
};
[[nodiscard]] int replicas_folder_owner(const struct fs *fs, const char *path,
                                        struct folder_owner *out);

/* Whether a folder of this name, in a log folder, is deleted when the replicas are loaded. */
bool replicas_deletes_folder(const char *name);

/* Lists what is in the log folders, which takes only a moment. There are no replicas until
 * replicas_load(). Returns ERR_KAFKA_STORAGE_ERROR only when no log folder is usable. */
enum error_code replicas_open(const struct replicas_options *options, const struct fs *fs,
                              struct replicas **replicas);
/* Opens and recovers every partition folder that was found, several at a time in each log folder.
 * Call it once. All replicas appear in the table together at the end. After a crash this takes
 * long. Other threads may look for replicas meanwhile and find none, but they must not call
 * replicas_apply() or any function below it before the end. Returns false when
 * replicas_cancel_load() ended it. Then only replicas_close() may follow. */
[[nodiscard]] bool replicas_load(struct replicas *rs);
/* Adds the logs of a folder that had no room at the start, and has been loaded since.
 * callbacks.roles_due() asks for this. Only for the thread that calls replicas_apply(). After true,
 * the logs have to be compared with the metadata, as after replicas_load(). */
[[nodiscard]] bool replicas_add_late(struct replicas *rs);
void replicas_cancel_load(struct replicas *rs); /* any thread */
bool replicas_loaded(const struct replicas *rs);
int replicas_logs_left(const struct replicas *rs); /* partition folders that are not open yet */
/* The broker epoch under which this data was last closed cleanly (KIP-966). Returns -1 unless the
 * markers of all log folders name the same epoch. */
int64_t replicas_clean_epoch(const struct replicas *rs);
/* Whether the process `incarnation` was the last that closed all log folders cleanly. If a process
 * stopped before it learned of its registration, its markers lack the broker epoch, and this
 * function recognizes them. */
bool replicas_closed_by(const struct replicas *rs, struct uuid incarnation);
/* Whether any log folder is new: its meta.properties names no cluster yet. Records that this node
 * should have may then have been on another disk. It stays true until the next start after
 * replicas_note_cluster(). */
bool replicas_disk_is_new(const struct replicas *rs);
/* Sets the broker epoch that the next clean-shutdown markers will name. Any thread. */
void replicas_set_broker_epoch(struct replicas *rs, int64_t broker_epoch);
/* Flushes all logs, writes the checkpoints and the clean-shutdown markers, and stops the
 * threads. */
void replicas_close(struct replicas *replicas);

/* Tells that a write to `path` met a full disk. `path` is a file of another module in a log folder,
 * whose reserve is then freed. Any thread. */
void replicas_disk_full(struct replicas *rs, const char *path);
/* Checks that no log folder belongs to another cluster, and logs those that do. If it returns
 * false, nothing in the folders may be touched: topics that are unknown to this cluster were not
 * deleted by it. */
bool replicas_are_of(struct replicas *rs, struct slice cluster_id);
/* Writes the cluster's id into every log folder, once the node has joined the right cluster. */
void replicas_note_cluster(struct replicas *rs, struct slice cluster_id);

/* Creates the replica if it is missing, and makes it leader or follower.
 *   ERR_REPLICA_NOT_AVAILABLE  not possible now, because the name of its folder is not free yet,
 *                              its disk is slow, or no file descriptor is left. Try again soon
 *   other errors               the replica cannot take its role; after a full disk, it may later */
enum error_code replicas_apply(struct replicas *rs, struct slice topic, struct uuid topic_id,
                               int32_t index, const struct partition_state *state,
                               const struct partition_config *config);
/* Removes a replica. Its topic was deleted, or the metadata has given it to another broker. */
void replicas_remove(struct replicas *rs, struct uuid topic_id, int32_t index);
/* Takes the records that fetch_for_repair() asked for. Any thread. */
void replicas_mend(struct replicas *rs, struct uuid topic_id, int32_t partition, int64_t offset,
                   struct slice records);
void replicas_proposal_failed(struct replicas *rs, const struct isr_proposal *proposal,
                              enum error_code err);

/* Returns NULL if this node has no such replica. The caller returns the reference with
 * replica_unref(). */
struct replica *replicas_find(struct replicas *rs, struct uuid topic_id, int32_t index);
void replica_unref(struct replica *r);
/* Whether this node has the replica, and it is not offline. Any thread. */
bool replicas_works(struct replicas *rs, struct uuid topic_id, int32_t index);
/* The topic's rules for a produced batch, as of the last replicas_apply(). The caller sets
 * produce_version. Any thread; waits for no disk. */
void replica_rules(struct replica *r, struct validate_rules *out);
/* Reads the counters of a topic. Returns false if this node has no replica of it. Any thread. */
bool replicas_traffic(struct replicas *rs, struct uuid topic_id, uint64_t sums[TRAFFIC_KINDS]);
void replicas_traffic_total(struct replicas *rs, uint64_t sums[TRAFFIC_KINDS]);
void replicas_each(struct replicas *rs, void (*each)(void *arg, struct replica *r), void *arg);

/* The log folders, in the configured order. */
int replicas_dirs_count(const struct replicas *rs);
const char *replicas_dir_path(const struct replicas *rs, int dir);
/* Its directory.id; "" if it has none, or could not be read. */
const char *replicas_dir_id(const struct replicas *rs, int dir);
bool replicas_dir_failed(struct replicas *rs, int dir);
bool replicas_any_dir_failed(const struct replicas *rs);
/* A cordoned log folder takes no new replicas while another folder can. Any thread. */
bool replicas_dir_cordoned(struct replicas *rs, int dir);
void replicas_set_cordoned(struct replicas *rs, int dir, bool cordoned);
/* The index of the log folder that has the replica. */
int replica_dir(const struct replica *r);
/* Moves a replica to another log folder. If it is in that folder already, a move under way is
 * canceled. If the replica does not exist yet, it will be created in that folder. Any thread.
 *   ERR_REPLICA_NOT_AVAILABLE  the replica does not exist, or the logs are not loaded yet
 *   ERR_KAFKA_STORAGE_ERROR    the folder has failed, or the replica is offline */
enum error_code replicas_move(struct replicas *rs, struct uuid topic_id, int32_t index, int dir);
/* The copy of a replica that is moving, for DescribeLogDirs. */
struct replica_copy {
    int dir;
    int64_t size;
    int64_t lag; /* number of offsets that it still lacks */
};
/* Returns false when the replica is not moving. The caller holds the replica's lock. */
bool replica_find_copy(struct replica *r, struct replica_copy *copy);

/* It may refuse an append, and is called with the partition's lock held. NULL: none. */
typedef enum error_code replica_check(void *arg, struct partition *p);
/* These functions call their namesakes in partition.h. They take the lock, read the clock, and
 * handle the effects (waking requests, flushing, proposing). Any thread. */
enum error_code replica_append_checked(struct replica *r, uint8_t *batch, size_t size,
                                       const struct batch_header *header, int16_t acks,
                                       replica_check *check, void *arg,
                                       struct partition_append_result *out);
enum error_code replica_follower_fetched(struct replicas *rs, struct replica *r,
                                         const struct follower_fetch *fetch);
/* Calls partition_delete_records(), and wakes the followers' waiting fetches. *log_start is the new
 * start of the log. It does not wait for the disk: WAIT_LOW_WATERMARK tells when the deletion is
 * durable on the ISR. */
enum error_code replica_delete_records(struct replicas *rs, struct replica *r, int64_t offset,
                                       int64_t *log_start);
/* *flush_pending is set when something is being flushed; callbacks.follower_flushed() follows. */
enum error_code replica_fetched(struct replicas *rs, struct replica *r,
                                const struct fetched *answer, bool *flush_pending);

/*
 * A waiter is a request that waits for something to happen to a partition. struct waiter is
 * embedded in the request. wake() is called at most once, on any thread and with the partition's
 * lock held, so it must only post to an inbox. The waiter is unlinked before wake(). After
 * waiter_remove(), wake() is not called any more; that function takes the lock itself.
 */
enum waiter_kind {
    /* A Produce with acks=all: the high watermark has reached the offset. The error
     * ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND means that the batch was appended and may still be
     * committed: the ISR is too small, or the log failed or was truncated. If the leader becomes a
     * follower, the request keeps waiting, because the follower learns whether the batch is
     * committed. */
    WAIT_HIGH_WATERMARK,
    /* A consumer's Fetch: the high watermark has advanced (and maybe the last stable offset with
     * it), or an error. */
    WAIT_COMMITTED_DATA,
    /* A follower's Fetch: records were appended or deleted, or an error. */
    WAIT_APPENDED_DATA,
    /* DeleteRecords: partition_low_watermark() has reached the offset. */
    WAIT_LOW_WATERMARK,
    /* A read from the store: something more was loaded than `offset` counts (tier_loads). */
    WAIT_TIER_LOAD
};

struct waiter {
    struct list link;
    enum waiter_kind kind;
    int64_t offset;
    uint64_t cuts; /* for WAIT_HIGH_WATERMARK: as in partition_append_result */
    void (*wake)(struct waiter *w, enum error_code err);
    struct replica *replica; /* with a reference while the request waits */
    struct watcher *watcher; /* the same, if it waits for a session instead (watch.h) */
};

/* Lets the request wait. Returns false if there is nothing to wait for: the caller then goes on at
 * once with *err. */
bool waiter_park(struct replica *r, struct waiter *w, enum error_code *err);
void waiter_remove(struct waiter *w);
