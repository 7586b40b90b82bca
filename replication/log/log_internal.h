/* The fields of struct log, for this folder alone. Others have log_parts.h and log_owner.h. */
#pragma once

#include "proto/base/thread.h"
#include "proto/base/vec.h"
#include "replication/log/files/file_names.h"
#include "replication/log/log_owner.h"

constexpr int LOG_MARKS = 64; /* the newest batches, whose positions are known without reading */
/* Of a stored batch whose records are read. */
constexpr int LOG_INFLATED_BYTES_MAX = 256 * 1024 * 1024;

/* The position of a batch in the active segment. */
struct log_mark {
    int64_t base_offset;
    int64_t last_offset;
    int64_t position;
};

/* Everything from `offset` on was appended at `ms` or later, by the wall clock. 0 ms: not known. */
struct log_moment {
    int64_t offset;
    int64_t ms;
};

/* A deleted segment. Its files are renamed to .deleted, and removed at `remove_at_ms`. */
struct log_deleted {
    struct segment *segment; /* with a reference */
    int64_t remove_at_ms;
};

/* What opening the log has found. Only recovery/ writes it. */
struct log_recovery {
    bool was_clean;         /* the last stop was clean */
    bool has_start;         /* the folder had LOG_START_FILE */
    bool has_checkpoints;   /* it had LOG_START_FILE or LOG_TRUNCATION_FILE */
    bool has_indexes;       /* it had any file named *index */
    bool has_epochs;        /* it had LOG_EPOCHS_FILE */
    bool reindexed;         /* indexes were damaged or missing */
    bool was_cutting;       /* it had LOG_CUTTING_FILE */
    int64_t epochs_doubted; /* the first segment that contradicts the epochs */
    int64_t epochs_from;    /* the epochs from this offset on are rebuilt */
    int64_t txns_from;      /* transaction indexes from this offset on are rebuilt */
};

struct log {
    const struct fs *fs; /* constant */
    char *dir;           /* only log_succeed() changes it */
    struct uuid topic_id;
    struct log_config config;
    /* By base offset; the last one is active; never empty once the log is open. */
    VEC(struct segment *) segments;
    VEC(struct log_deleted) deleted;
    VEC(int64_t) snapshots; /* offsets of the producer snapshots on disk, ascending */
    struct epochs epochs;
    struct producers producers;
    uint64_t marks_end; /* the next mark goes to marks_end % LOG_MARKS */
    uint64_t marks_begin;
    struct log_moment moments[2]; /* of the active segment; the older one first */
    int64_t start_offset;
    bool start_behind;    /* the file does not have start_offset yet, */
    int64_t start_stored; /* but this offset */
    bool start_lowered;   /* a file has a higher start, which would hide the next records */
    /* Held while LOG_START_FILE is renamed into place; taken after the partition's lock. */
    struct mutex start_lock;
    int64_t lives; /* rises when older starts must not be stored; written under both locks */
    int64_t flushed_end_offset;
    int64_t journal_mark;          /* log_journal.h; 0: none */
    int64_t left_mark;             /* the successor of its last mark; 0: none */
    bool leaves_journal;           /* the mark is being removed, and must not be used */
    int64_t folder_changes;        /* how often it got a mark or a note, */
    int64_t folder_told;           /* and which of these changes the journal has */
    int64_t owed_from;             /* no segment below this offset owes its indexes (owed.h) */
    struct compaction *compaction; /* the running compaction; a truncation sets it to NULL */
    bool uncleanable;              /* compaction found damage, and is not tried again */
    int64_t cleaned_offset;        /* everything below it was compacted */
    int64_t cleaned_before;        /* the higher one that the files may still have; 0: none */
    bool cleaned_noted;            /* LOG_CLEANED_FILE may exist */
    struct log_purges purges;      /* valid with knows_purges; log_purges() tells them */
    bool knows_purges;             /* LOG_PURGES_FILE has them */
    uint64_t swaps;                /* how often compaction has replaced segments */
    int64_t compared_until_ms;     /* monotonic; compaction waits for a comparison of replicas */
    int64_t rolls_from_ms;         /* monotonic; see log_put_off_rolls() */
    int64_t checkpoint_bound;      /* the largest recovery point that may be on disk */
    bool fresh;            /* never flushed: nothing in its folder is durable yet, or needs to be */
    bool truncation_noted; /* the file that lowers the recovery point exists */
    bool truncation_told;  /* the checkpoint that is being made is later than all truncations */
    /* The epochs' file lacks the latest epochs, which the next record needs there. */
    bool epochs_behind;
    int64_t epochs_put;      /* how often the epochs' file was written without a sync */
    int64_t epochs_synced;   /* which of these writes is on disk */
    bool epochs_unsure;      /* the batches' epochs do not ascend, so they cannot be checked */
    bool has_gaps;           /* LOG_GAPS_FILE exists */
    bool has_mixed_epochs;   /* LOG_MIXED_EPOCHS_FILE exists */
    bool has_loss;           /* LOG_LOSS_FILE exists */
    bool suspicion, doubted; /* see log_doubt.h */
    int64_t refused_gap_end; /* of the last gap in the leader's batches that was refused */
    struct log_recovery recovery;
    /* How often it was truncated; a flush that began before the last truncation does not count. */
    int64_t truncations;
    bool failed;      /* everything is refused */
    int failure;      /* -errno of it; one that is not fs_is_denied() stays */
    bool interrupted; /* it has failed only because of a shortage */
    /* -errno of the last refused write that may succeed later; 0: a write has succeeded since. */
    int refused;
    struct buffer scratch;
    /* A ring: the last batches of the active segment, without gaps. What precedes it is
     * prefetched. */
    struct log_mark marks[LOG_MARKS];
};

static inline struct segment *log_active(const struct log *log)
{
    return log->segments.items[log->segments.count - 1];
}

/* Returns the index of the last segment with base offset <= offset (0 if none). */
size_t log_segment_floor(const struct log *log, int64_t offset);
/* Makes the path of a file in the log's folder. */
void log_path(const struct log *log, const char *name, char path[FS_PATH_MAX]);
void log_snapshot_path(const struct log *log, int64_t offset, char path[FS_PATH_MAX]);

/* Updates the producer state from a batch. An abort marker is added to the transaction index of
 * `seg`; NULL means that it is there already. `batch` is the whole batch, and is needed only for
 * control batches. 0, or -errno of writing the index, whose entry then stays in memory. */
int log_note_producer(struct log *log, struct segment *seg, const struct batch_header *h,
                      struct slice batch, int64_t now_ms);
void log_clear_marks(struct log *log);
/* The age at which the active segment is closed: segment.ms, minus a part of segment.jitter.ms that
 * differs between segments. So segments that begin together are not all closed together. */
int64_t log_segment_age_max_ms(const struct log *log);
/* Adds a new, empty segment to the list. 0 or -errno. */
[[nodiscard]] int log_add_segment(struct log *log, int64_t base_offset, int64_t now_ms);
/* Makes a fresh log's folder durable at once, before a change that has to be durable. The lock is
 * held. */
[[nodiscard]] int log_settle(struct log *log);
/* Notes that everything below `offset` is on disk, which the next checkpoint tells of. */
void log_note_flushed(struct log *log, int64_t offset);
/* Returns the index of the first segment that has something which is not durable. */
size_t log_first_unsynced(const struct log *log);
/* Renames a mark to its successor, durably. 0 or -errno. */
[[nodiscard]] int log_replace_mark(struct log *log, int64_t mark);
/* These enclose a change that takes something from the folder. If the process dies between them,
 * the next one cannot leave the syncs to the journal, which only adds. 0 or -errno. */
[[nodiscard]] int log_cutting_begin(struct log *log);
void log_cutting_end(struct log *log);
/* Makes a segment durable. The lock is held. */
[[nodiscard]] int log_sync_segment(struct segment *seg);

/* Reads a whole batch into `bytes`, which is cleared first, and checks its checksum. 0, -EBADMSG,
 * or another -errno. */
[[nodiscard]] int log_load_batch(struct log *log, const struct log_found *found,
                                 struct buffer *bytes);
/* Creates LOG_GAPS_FILE, which the next flush makes durable. 0 or -errno. */
[[nodiscard]] int log_note_gaps(struct log *log);
/* The same for LOG_MIXED_EPOCHS_FILE, if the log needs it. Call it before the epochs are
 * written. */
[[nodiscard]] int log_note_unsure_epochs(struct log *log);
/* Writes the producer snapshot for the log's end, and the summary of the segment that ends
 * there. */
[[nodiscard]] int log_store_snapshot(struct log *log);
/* Removes the producer snapshots with offset >= from and < to. */
void log_remove_snapshots(struct log *log, int64_t from, int64_t to);
/* Returns -ECANCELED if the loading was canceled, otherwise 0. It is called between two batches, so
 * that a stop does not wait for a large log. */
[[nodiscard]] int log_check_canceled(const struct log *log);
/* Rebuilds the producer state from the newest usable snapshot and the batch headers after it. The
 * transaction indexes from `txns_from` on are rebuilt as well (INT64_MAX: none). */
[[nodiscard]] int log_rebuild_producers(struct log *log, int64_t txns_from, int64_t now_ms);
/* Stores the log start in its file. Nothing happens if the log has begun anew, which shows in
 * `lives`. Any thread. 0 or -errno. */
[[nodiscard]] int log_store_start(struct log *log, int64_t start_offset, int64_t lives);
/* Deletes the first segment. Its files are renamed now, and removed later. 0 or -errno. */
[[nodiscard]] int log_delete_first(struct log *log, int64_t now_ms);

/* Users write the largest number for a delay that never ends. */
static inline int64_t log_time_after(int64_t now_ms, int64_t delay_ms)
{
    return now_ms > INT64_MAX - delay_ms ? INT64_MAX : now_ms + delay_ms;
}

/* Call it before records from `offset` on leave the log, because the checkpoint may have a higher
 * recovery point. Without the note, a start would take them for lost, and records that are appended
 * afterwards for flushed. 0 or -errno. */
[[nodiscard]] int log_note_truncation(struct log *log, int64_t offset);

/* --- log_cleaned.c; those with a result return 0 or -errno --- */

void log_lower_cleaned(struct log *log, int64_t offset);
[[nodiscard]] int log_restore_cleaned(struct log *log, int64_t checkpointed);
[[nodiscard]] int log_store_cleaned(struct log *log); /* durably, if it was lowered */
void log_cleaned_checkpointed(struct log *log);
