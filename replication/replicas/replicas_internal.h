/*
 * What the .c files of this folder share.
 */
#pragma once

#include <semaphore.h>
#include <stdatomic.h>

#include "proto/base/map.h"
#include "proto/base/prefetch.h"
#include "proto/base/stripes.h"
#include "proto/base/vec.h"
#include "proto/base/work_queue.h"
#include "proto/log_report.h"
#include "replication/disk/disk.h"
#include "replication/log/files/file_cache.h"
#include "replication/replicas/loan.h"
#include "replication/replicas/replica_state.h"
#include "replication/replicas/replicas.h"
#include "replication/replicas/write_back.h"
#include "replication/scrub/repair.h"
#include "replication/scrub/scrub.h"

/* What the checkpoint files of a log folder say about one replica. 0 means that they say
 * nothing. */
struct checkpointed {
    int64_t recovery_point;
    int64_t high_watermark;
    int64_t log_start; /* also 0 if the log begins with its first segment */
    int64_t cleaned_offset;
    int64_t first_offset; /* -1: no record was on disk; INT64_MAX: it and made_ms are unknown */
    int64_t made_ms;      /* creation time in partition.metadata, which identifies the log */
    int made_in;          /* index of the log folder from which that file was read */
};

/* A replica and everything that the node keeps for it. */
struct replica_entry {
    struct replica base;
    atomic_int refs;
    struct replicas *owner;
    _Atomic int log_dir; /* index; the mover changes it under base.lock */
    char *topic;         /* owned; base.topic points to it */
    struct traffic *traffic;
    atomic_bool truncating;              /* reads.h */
    atomic_bool loading_pages;           /* cold_reads.c: for a reader that polls */
    _Atomic int64_t reads_wait_until_ms; /* cold_reads.c: loading has not helped; 0: never */

    /* Guarded by base.lock; only flush_link is guarded by the lock of its queue. */
    enum replica_state state; /* only replica_enter() sets it */
    struct list waiters;
    struct list followers; /* the waiters for appended data: each append looks only at these */
    struct list follower_watches, consumer_watches;
    struct partition_marks watched; /* at the last watches_check() */
    bool busy;                      /* it gets the next tick */
    bool as_closed;                 /* its log is as the last clean stop left it */
    bool write_caching;
    enum flush_state flush; /* only flush.c sets it */
    int64_t flushed_ms;     /* when the last flush ended */
    int64_t queued_ms;      /* when the running flush was queued */
    bool flushes_new_files; /* it has begun, and has some to sync */
    bool dirty;             /* something was appended since the running flush began */
    struct list flush_link;
    struct write_back write_back;
    struct loan loan;
    bool lacks_role;            /* the role of the last replicas_apply() still waits for the disk */
    enum error_code role_error; /* roles.c: the result of the folder's thread */
    bool start_unnoted;         /* retention has deleted segments since checkpoint_note() */
    /* Segments of the closed log, with references. They are synced before it is opened again. */
    VEC(struct segment *) unsynced;
    int disk_error;     /* -errno that has taken it offline; 0: none is known */
    char *refused_path; /* owned; the file that has caused it, or NULL */
    bool doubtful;      /* it is reported as LOG_DOUBTFUL, until the metadata is sure of it */
    bool was_missing;   /* at the start, and nobody was told; only for replicas_apply()'s thread */
    bool told_damaged;  /* it was reported as LOG_DAMAGED; only for replicas_apply()'s thread */
    struct log_peek left_of_log; /* likewise: what was reported */
    bool was_open; /* its log was closed while the node ran, so the last clean stop says nothing */
    int32_t closed_in_epoch; /* the leader epoch at that time */
    int64_t reported_ms;     /* when it last asked to leave the ISR because of damage; 0: never */
    struct repair repair;    /* of the bad batch that was found */
    /* The partition of a removed replica. Threads that still use its log may finish; the log is
     * closed with the last reference. */
    struct partition *left;
    VEC(char *) folders; /* its renamed folders, which will be deleted */
    bool brought;        /* constant: somebody put its folder here after a clean stop */
    bool kept_aside;     /* on removal, its folder is kept as *-stray */
    enum { SHELF_NONE, SHELF_GOING, SHELF_THERE } shelved; /* its folder: shelf.h */
    int wanted_dir; /* the log folder to which it shall move; -1: none */
    /* Only the mover writes these two, once the replica is loaded. */
    int copy_dir;                 /* the log folder that has its copy; -1: none */
    struct move *move;            /* that copy, while it is open */
    _Atomic int64_t room_look_ms; /* when the mover looks for room again; 0: it does not wait */
    /* The log folder that it has left, where its old folder still has its name; -1: none. */
    int former_dir;
    int64_t tier_loads; /* how many of its loads from the store have ended */
    int64_t openings;   /* how often a log was opened for it */
    uint64_t cuts;      /* how often records at the log's end were removed */
    /* It is kept while the replica is offline, so that the next start knows how much was on
     * disk. */
    struct checkpointed checkpointed;
    struct prefetch_places places; /* prefetch.c: as they were at the last tick */
};

enum checkpoint_file {
    CHECKPOINT_RECOVERY_POINTS,
    CHECKPOINT_HIGH_WATERMARKS,
    CHECKPOINT_LOG_STARTS,
    CHECKPOINT_CLEANED_OFFSETS,
    CHECKPOINT_IDS,
    CHECKPOINT_FILES_COUNT,
};

/* dirs.c. Only for the keeper, once the logs are loaded. */
struct outage {
    atomic_int error; /* -errno with which the folder has failed; any thread reads it */
    int64_t retry_ms; /* when it is tried again; 0: never */
    int64_t pause_ms, ended_ms;
    int told;                /* -errno in the node's troubles; 0: none */
    atomic_bool troubled;    /* that is to be checked; any thread */
    struct mutex lock;       /* taken last */
    struct list left_behind; /* guarded by lock */
    /* The start had no room to replay the journal, and has read no log. The next try needs more
     * free bytes than the last one has left, or a minute. */
    bool awaits_room;
    int64_t free_bytes, tried_ms;
    struct loading *_Atomic late; /* its logs since then; replicas_add_late() takes them */
};

enum chore { CHORE_CHECK = 1, CHORE_CHECKPOINT = 2, CHORE_RETENTION = 4 };

struct log_dir {
    struct replicas *owner; /* constant */
    struct writer *writer;  /* constant; NULL: journals are switched off */
    int64_t journal_id;     /* as meta.properties names it; 0: none. Guarded by meta_lock */
    struct mutex meta_lock; /* held while meta.properties is changed; taken alone */
    char *path;
    const struct fs *fs; /* constant: that of `disk` */
    struct disk disk;
    struct work_queue *flushers;
    atomic_int flushers_busy;
    _Atomic int64_t rolls_from_ms; /* for log_put_off_rolls() */
    struct work_queue *prober, *keeper, *roles, *remover, *cleaner, *write_backs;
    atomic_uint chores;      /* enum chore: what the keeper was asked for */
    atomic_bool changed;     /* a replica was busy since the checkpoints were written */
    atomic_bool has_deleted; /* a log has deleted segments, whose files are still there */
    atomic_bool has_retired; /* the remover has to sync a folder's new name */
    atomic_int overdue_loans;
    struct outage outage;
    atomic_bool probing;
    atomic_bool avoided;  /* replicas_folder_avoid() */
    atomic_bool failed;   /* written while loading and by the keeper */
    atomic_bool suspect;  /* an operation in it failed; the keeper will check it */
    atomic_bool full;     /* a write met a full disk; appends are refused until there is room */
    atomic_bool cordoned; /* takes no new replicas */
    bool is_new;          /* its meta.properties named no cluster when this process started */
    bool clean;           /* it had a clean-shutdown marker */
    bool had_journal;     /* before this start; written while loading */
    int64_t clean_epoch;  /* the broker epoch in the marker; -1: none */
    char closed_by[UUID_TEXT_SIZE]; /* the process id in the marker */
    char id[UUID_TEXT_SIZE];        /* its directory.id; "": not known */
    atomic_int replicas_count;
    /* Replicas that are also in another log folder, and served from there. Written while
     * loading. */
    VEC(struct replica_entry *) left_alone;
    VEC(char *) undeleted; /* folders that the start had no time to delete; for the remover */
    /* The lines of the checkpoint files, only while loading. The key is "topic index", the value is
     * the offset + 1 as a pointer, or the topic's id as text. */
    struct map lines[CHECKPOINT_FILES_COUNT];
    /* The content of each checkpoint file, so that an unchanged file is not written again. Used
     * only by the thread that writes them. */
    struct buffer written[CHECKPOINT_FILES_COUNT];
    int checkpoints_error; /* -errno of the last try to write them; the same thread */
};

/* The table's key. It is compared as bytes, so it must not have padding. */
struct replica_key {
    struct uuid topic_id;
    int32_t index;
    int32_t zero;
};

/* Keys instead of references, which would keep the files of removed replicas. */
struct replica_keys {
    VEC(struct replica_key) keys;
};

struct replicas {
    struct replicas_options options;
    struct tier_reader *tier; /* constant once the logs are loaded; NULL: there is no store */
    const struct fs *fs;      /* constant: &file_table */
    struct fs file_table;     /* constant: the caller's table, with a limit on open files */
    struct log_dir *dirs;
    int dirs_count;

    struct mutex lock;      /* for the table; taken before any replica's lock, or alone */
    struct map table;       /* struct replica_key -> struct replica_entry, each with a reference */
    struct stripes finders; /* for replicas_find(); a change of the table takes them after `lock` */

    struct traffics traffics;
    struct shelf *shelf; /* constant */

    struct loading *loading;    /* NULL: loading is done */
    _Atomic bool load_canceled; /* no further log shall be opened */
    _Atomic int logs_left;      /* logs that are not open yet */
    _Atomic bool loaded;        /* all logs are open and all threads run */

    bool ticking;             /* constant; false in simulations, which have no background thread */
    struct mutex busy_lock;   /* taken after a replica's lock, or alone */
    struct replica_keys busy; /* guarded by busy_lock */

    pthread_t background;
    struct rest rest;                 /* pauses of the background thread */
    struct mover *mover;              /* NULL: there is only one log folder */
    _Atomic bool yields;              /* replicas_yield() */
    _Atomic int64_t removes_until_ms; /* remover.c; 0: no limit */
    struct work_queue *measurer;      /* runs strays_measure() */
    /* Guarded by lock. Log folders for replicas that do not exist yet: struct replica_key -> index
     * + 1. */
    struct map wanted_dirs;
    _Atomic bool scrub_now;           /* damage was found, which the scrubber has to heal */
    _Atomic bool checkpoint_now;      /* write the checkpoints at the next tick */
    struct cleaner *cleaner;          /* NULL: not enabled */
    struct mutex pause_lock;          /* for the next line; taken last */
    int64_t pause_id, pause_until_ms; /* cleaner_pause.h */
    struct scrubber *scrubber;        /* NULL: not enabled */
    _Atomic int64_t broker_epoch;     /* for the clean-shutdown markers; -1: unknown */
    _Atomic int64_t stray_folders, stray_bytes; /* strays_measure() */
    _Atomic bool stopping;
};

static inline struct replica_key replica_key(struct uuid topic_id, int32_t index)
{
    return (struct replica_key){topic_id, index, 0};
}

#define FUTURE_FOLDER "-future" /* end of the folder name of a copy that moves here: disk_moves.h */

#define ENTRY(r) CONTAINER_OF(r, struct replica_entry, base)

static inline struct log_dir *replica_log_dir(const struct replica_entry *e)
{
    return &e->owner->dirs[atomic_load(&e->log_dir)];
}

/* roles.c. The part of replicas_apply() for a replica that exists. No lock is held. */
enum error_code replica_take_role(struct replica_entry *e, const struct partition_state *state,
                                  const struct partition_config *config);
void replicas_roles_due(const struct replicas *rs);

/* replica_view.c. The replica's lock is held. */
struct replica_view replica_view_locked(struct replica *r);

/* keeper.c. Any thread; it does not wait. */
void keeper_ask(struct log_dir *dir, unsigned chores);

/* prefetch.c */
/* Notes where the replica's parts are in memory. Its lock is held, and it has a partition. */
void replica_note_places(struct replica_entry *e);
/* Changes nothing but the speed of the work that follows. Needs no lock. */
void replica_prefetch(const struct replica_entry *e);

/* Does what the pure logic asked for. The replica's lock is held. */
void replica_effects(struct replica_entry *e, const struct partition_effects *fx);
/* Call this after a change of the log that has no effects. The replica's lock is held. */
void replica_changed(struct replica_entry *e);
/* Call this after a call that may have written to the log. A log that only met a full disk stays
 * online. The replica's lock is held. */
void replica_check_log(struct replica_entry *e, enum error_code err, const char *doing);
/* Ends writing to the log, because its file names may soon belong to another replica. Threads that
 * use the log may still read and sync the files that they have open. The replica's lock is held. */
void replica_leave_log(struct replica_entry *e);
/* Removes a replica, because the metadata says so. Returns false if its folder could not be
 * renamed. Its name is not free then, and this function has to be called again. */
bool replica_remove(struct replica_entry *e);
/* Renames a folder of a removed replica to a unique name. The folder is deleted when nothing uses
 * the entry any more. The replica's lock is held. 0 or -errno. */
[[nodiscard]] int replica_retire_folder(struct replica_entry *e, const char *path);
/* Takes the replica offline because its log failed. The replica's lock is held. */
void replica_offline(struct replica_entry *e, const char *reason);

struct replica_entry *replica_entry_new(struct replicas *rs, int log_dir, struct slice topic,
                                        struct uuid topic_id, int32_t index);
/* The log folder for a new replica; -1: all have failed. */
int replicas_choose_dir(struct replicas *rs, struct uuid topic_id, int32_t index);
/* Calls `each` with the lock of every replica that is in the log folder at that moment. */
void replicas_each_in(const struct log_dir *dir, void (*each)(void *arg, struct replica_entry *e),
                      void *arg);
/* Puts a new entry into the table, which takes the reference. */
void replicas_add(struct replicas *rs, struct replica_entry *e);
/* Writes the path of its folder: <log dir>/<topic>-<index>. */
void replica_folder(const struct replica_entry *e, char path[FS_PATH_MAX]);

/* meta_properties.c. Reads the file, or creates it. -EINVAL: the folder belongs to another node; or
 * another -errno. */
[[nodiscard]] int meta_properties_load(struct replicas *rs, struct log_dir *dir);
/* As journal_place.note(). Any thread. */
[[nodiscard]] int meta_properties_note_journal(struct log_dir *dir, int64_t id);

/* loading.c. Lists the content of all log folders. *usable is false if none can be read. */
struct loading *loading_new(struct replicas *rs, bool *usable);
void loading_free(struct loading *l);
/* Opens all logs, and then puts all of them into the table at once. Returns false if it was
 * canceled. */
bool loading_run(struct loading *l);
/* Replays the journal of a folder that awaits room, and opens its logs. Returns 0 or -errno. */
[[nodiscard]] int loading_late(struct log_dir *dir, struct loading **out);
/* Puts these logs into the table. The folder still counts as failed. */
void loading_merge(struct loading *l);
/* Warns once of a wanted replica that only the checkpoints knew. They also list one that was
 * removed just before a crash. */
void loading_tell_missing(struct replica_entry *e);
/* Estimates the remaining time from the time that the finished logs took. `done` is at least 1. */
int64_t loading_seconds_left(int64_t elapsed_ms, int done, int total);
/* Opens or creates the log of an entry, and its partition. The log must have what e->checkpointed
 * says. Errors as for log_open(). After ERR_KAFKA_STORAGE_ERROR the state is unchanged. */
enum error_code replica_open_log(struct replica_entry *e, const struct partition_config *config);

/* Closes the log, which takes the replica offline. What the checkpoints say about it is kept. The
 * replica's lock is held. `to` is its next state, unless it is damaged. */
void replica_close_log(struct replica_entry *e, enum replica_state to);
void replica_drop_unsynced(struct replica_entry *e);

/* recovering.c. Whether replica_recover() would use the disk. */
bool replica_may_recover(const struct replica_entry *e, const struct partition_state *state);
/* Fills in the offsets and epochs of a report. */
void replica_report_offsets(struct partition *p, struct log_report *out);
/* Gives an offline replica a log again, as far as its state allows. The replica's lock is held. */
enum error_code replica_recover(struct replica_entry *e, const struct partition_state *state,
                                const struct partition_config *config) HOLDS(e->base.lock);

/* waiters.c. The replica's lock is held. */
void waiters_wake(struct replica_entry *e, enum waiter_kind kind, enum error_code err);
void waiters_wake_watermark(struct replica_entry *e, int64_t high_watermark);
void waiters_wake_low_watermark(struct replica_entry *e, int64_t low_watermark);
void waiters_wake_all(struct replica_entry *e, enum error_code err);
/* The replica's role has changed. All waiting requests fail, except those of appended batches: the
 * new follower will learn whether these are committed. */
void waiters_role_changed(struct replica_entry *e);
/* The log was truncated to `offset`. Produce requests whose batches ended above it fail, even if
 * other records have taken that place. */
void waiters_cut(struct replica_entry *e, int64_t offset);

/* watch.c. The replica's lock is held. Fires the watches for which the partition has changed. */
void watches_check(struct replica_entry *e);
void watches_fire(struct replica_entry *e); /* all of them */
void watches_fire_follower(struct replica_entry *e, int32_t follower);
/* For waiter_remove(); no lock is held. */
void watcher_unpark(struct waiter *waiter);

/* background.c. The thread's function; `arg` is struct replicas. */
struct age replicas_age(const struct replicas *rs);
void background_run(void *arg);
/* Asks for a tick, and for new checkpoints. The replica's lock is held. */
void replica_set_busy(struct replica_entry *e);

/* closing.c. No other thread uses the replicas any more. Returns whether all logs are clean. */
bool closing_run(struct replicas *rs);

/* flush.c */
/* Queues the log for a flush. The replica's lock is held. */
void flush_queue(struct replica_entry *e);
/* Waits for the running flush, and lets no other begin until flush_continue(). The log stays open
 * meanwhile. Both are for the mover, with the replica's lock. */
void flush_pause(struct replica_entry *e) HOLDS(e->base.lock);
void flush_continue(struct replica_entry *e);
/* The replica's lock is released while this waits. */
void flush_await(struct replica_entry *e, enum flush_state state) HOLDS(e->base.lock);
/* These three need no lock. flush_begin() begins a queued flush and returns its log; NULL: there is
 * nothing to do. One of the others follows: the flush was synced, or a flush thread has to do it.
 * With `holds`, the next appends may wait in memory. */
struct log *flush_begin(struct replica_entry *e, struct log_flush *flush, bool syncs);
void flush_end(struct replica_entry *e, struct log_flush *flush, int sync_error, bool holds);
void flush_pass_on(struct replica_entry *e, struct log_flush *flush);
/* flush_end() with the replica's lock. If a loan hides the partition, its end calls this again. */
void flush_finish(struct replica_entry *e, struct log_flush *flush, int sync_error, bool holds);
/* Writes the batches that wait in memory, if necessary with the reserve's room. Returns false if
 * the disk is full all the same. The replica's lock is held. */
bool flush_write_held(struct replica_entry *e);
/* Whether unsynced bytes are to be flushed now. With write.caching, flush.messages and flush.ms
 * decide. The replica's lock is held. */
bool flush_is_due(const struct replica_entry *e);

/* dirs.c. An operation in this log folder failed with `err`. Any thread. */
void dirs_suspect(struct replicas *rs, int dir, int err);
/* Notes the folder of a removed replica, which could not be renamed. Returns false unless the log
 * folder has failed. Any thread. */
bool dirs_leave_behind(struct log_dir *dir, const char *path, bool kept);
void dirs_deinit(struct log_dir *dir);
/* The replay of the folder's journal has met `err`, a shortage. */
void dirs_await_room(struct log_dir *dir, int err);
/* Called periodically: notices a failed log folder even when nothing is written to it. */
void dirs_glance(struct log_dir *dir);
/* Takes the replicas offline if the folder can no longer be written, and lets them return when it
 * can. Tells the node's troubles. Both run on the folder's keeper. */
void dirs_check(struct log_dir *dir);

/* reserve.c; any thread. Creates the reserve file if the log folder has room for it. */
void reserve_open(struct log_dir *dir);
/* A write met a full disk: frees the folder's reserve. */
void reserve_give(struct replicas *rs, int dir);
/* A write failed, maybe because the disk is full. Returns true if the reserve was freed now, so
 * that the write should be tried again. */
[[nodiscard]] bool reserve_help(struct replicas *rs, int dir);
/* Called periodically. Does reserve_help() if a preallocation has met a full disk, and
 * creates the reserve again if there is room. */
void reserve_tick(struct log_dir *dir);

/* checkpoints.c */
/* Reads the checkpoint files of a log folder. After an -errno, none of its logs may be opened,
 * because it is unknown how much of them was on disk. */
[[nodiscard]] int checkpoints_read(struct replicas *rs, struct log_dir *dir);
/* The same, but the marker of a clean stop is left alone. */
[[nodiscard]] int checkpoints_peek(const struct fs *fs, struct log_dir *dir);
/* When one of the files was last written, or -errno. */
int64_t checkpoint_written_ms(const struct fs *fs, const struct log_dir *dir,
                              enum checkpoint_file file);
/* The offset that is stored in a value of struct log_dir's maps. */
static inline int64_t checkpoint_value(const void *value)
{
    return (int64_t)(intptr_t)value - 1;
}
int64_t checkpoint_find(const struct map *offsets, struct slice topic, int32_t index);
/* The topic's id as text; NULL if it is unknown. */
const char *checkpoint_id(const struct log_dir *dir, struct slice topic, int32_t index);
/* What the checkpoint files say about a replica. It is empty if they are about an earlier topic of
 * the same name. */
struct checkpointed checkpoints_of(const struct log_dir *dir, struct slice topic, int32_t index,
                                   struct uuid topic_id);
/* Updates e->checkpointed from the open log. The replica's lock is held. */
void checkpoint_note(struct replica_entry *e);
/* What the checkpoints would say about this log, but for the fields that identify it. */
struct checkpointed checkpoint_of_log(struct partition *p);
void checkpoints_forget(struct log_dir *dir);
/* Writes the checkpoint files that have changed, in every log folder. Returns whether all are
 * up to date now. */
bool checkpoints_write(struct replicas *rs);
bool checkpoints_write_in(struct log_dir *dir);
void checkpoints_deinit(struct log_dir *dir);
/* Writes the clean-shutdown marker into every log folder that has not failed. */
void checkpoints_mark_clean(struct replicas *rs);
