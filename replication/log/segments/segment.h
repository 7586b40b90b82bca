/*
 * One segment of a log: <base>.log, its three indexes, and what is known about its content.
 *
 * It is reference-counted. The log has one reference, and so has every range that is being sent and
 * every running flush. The last reference closes the file, on any thread. Everything else happens
 * under the log's lock. The log file is opened when it is needed, and stays open while it is
 * acquired (file_cache.h).
 */
#pragma once

#include <stdatomic.h>

#include "proto/base/thread.h"
#include "proto/records.h"
#include "replication/log/files/file_cache.h"
#include "replication/log/files/fs.h"
#include "replication/log/segments/held.h"
#include "replication/log/segments/index.h"
#include "replication/log/segments/txn_index.h"

struct segment {
    const struct fs *fs; /* constant */
    char *path;          /* <folder>/<base>, without a suffix */
    /* End of the file names: "", or ".cleaned" until compaction swaps the segment in. */
    const char *ending;
    int64_t base_offset;          /* constant */
    atomic_int refs;              /* any thread */
    atomic_bool named;            /* the file's name is durable; a flush sets it, on any thread */
    struct file_cache *files;     /* constant, with a reference */
    struct cached_file log;       /* the log file; acquire it before use */
    int64_t size;                 /* in bytes; there are only whole batches */
    int64_t flushed_size;         /* at least this much is durable, here or in the journal */
    int64_t written_size;         /* this much was given to fs->write_out() */
    int64_t end_offset;           /* exclusive; base_offset when empty */
    int64_t max_timestamp;        /* -1: none */
    int64_t max_timestamp_offset; /* last offset of the batch with it */
    int64_t first_timestamp;      /* largest timestamp of the first batch; -1: none */
    int64_t created_ms;
    int64_t bytes_since_index;
    int64_t scrubbed_ms; /* when its batches were last checked, monotonic; 0: not yet */
    bool inherited;      /* it had batches when the log was opened */
    bool suspect;        /* something in its files was wrong; the scrubber reads it at once */
    bool unchecked;      /* recovery used headers whose checksum is unknown or wrong */
    bool journaled;      /* some of its batches may be durable only in the journal */
    atomic_uint owed;    /* files that wait for the drain (owed.h); any thread */
    bool holds;          /* appends may wait in memory (held.h) */
    int64_t drain;       /* the journal's drain that will sync it; only for the journal's thread */
    _Atomic int64_t piled_bytes; /* journaled since the disk was last given the file's bytes */
    bool summarized; /* it has a summary (summary.h), with these checksums; 0: unknown */
    uint32_t epochs_crc, snapshot_crc;
    /* It is not the last segment any more, so flushes sync its indexes as well. */
    atomic_bool sealed;
    atomic_bool indexed; /* its indexes are on disk and will not change */
    struct mutex lock;   /* for the bytes of `held` */
    struct held_piece *_Atomic held;
    struct index offsets;
    struct index times;
    struct txn_index txns;
};

/* Creates the struct, and touches no file. The caller owns the reference. */
struct segment *segment_new(const struct fs *fs, const char *folder, int64_t base_offset);
/* Like segment_new(), with an ending after the suffixes of its files. `ending` is constant text. */
struct segment *segment_new_with(const struct fs *fs, const char *folder, int64_t base_offset,
                                 const char *ending);
/* Call this when its files were renamed to their final names. */
void segment_renamed(struct segment *seg);
/* Call this when its folder was renamed. No other thread uses the segment. */
void segment_folder_renamed(struct segment *seg, const char *folder);
void segment_ref(struct segment *seg);
void segment_unref(struct segment *seg); /* `seg` may be NULL */

/* Opens the log file (seg->log.file) if necessary, and keeps it open until segment_release(). It
 * has all batches then; after segment_keep_open() it may lack those that are held. */
[[nodiscard]] int segment_acquire(struct segment *seg);
[[nodiscard]] int segment_keep_open(struct segment *seg);
void segment_release(struct segment *seg);
/* Acquires the file and takes a reference. segment_unpin() returns both, on any thread. */
[[nodiscard]] int segment_pin(struct segment *seg);
/* `owner` is a struct segment, so that this fits file_range.release. */
void segment_unpin(void *owner);

/* Returns the largest timestamp of its records. If they have none, as old clients' may, the segment
 * is as old as its file. */
int64_t segment_newest_ms(const struct segment *seg);
int64_t segment_written_ms(const struct segment *seg);

/* Creates an empty log file; -EEXIST if it exists. The indexes get their files with their first
 * page. */
[[nodiscard]] int segment_create(struct segment *seg);
/* Makes the path of one of its files. `suffix` is for example ".log". */
void segment_path(const struct segment *seg, const char *suffix, char path[FS_PATH_MAX]);

/* Reads the header of the batch at `position`. Returns 1, 0 at the end of the whole batches,
 * -EBADMSG, or another -errno. */
[[nodiscard]] int segment_header_at(struct segment *seg, int64_t position, struct batch_header *h);
/* Reads a batch and checks its checksum. The segment is acquired. `chunk` has room for
 * SEGMENT_CRC_CHUNK bytes. 0, -EBADMSG, or another -errno. */
constexpr int SEGMENT_CRC_CHUNK = 64 * 1024;
constexpr int SEGMENT_CRC_FROM = 21; /* the checksum covers the batch from its attributes on */
[[nodiscard]] int segment_check_crc(const struct segment *seg, int64_t position,
                                    const struct batch_header *h, uint8_t *chunk);
/* Like segment_check_crc(), for a single batch of a segment that need not be acquired. */
[[nodiscard]] int segment_check_batch(struct segment *seg, int64_t position,
                                      const struct batch_header *h);

struct segment_bounds {
    int64_t offset;         /* end offset of the batch before */
    int64_t end_offset_max; /* the segment's last batch ends here at the latest */
    int64_t size;           /* of the segment */
};

/* Checks a batch's offsets, which its checksum does not cover. Compaction leaves gaps. So a batch
 * after a gap is only damaged if it reaches into the next one. Needs no lock. 0, -EBADMSG, or
 * another -errno. */
[[nodiscard]] int segment_check_offsets(struct segment *seg, int64_t position,
                                        const struct batch_header *h,
                                        const struct segment_bounds *bounds);

struct segment_cursor {
    int64_t position;
    struct batch_header header;
};

/* segment_seek() goes to a batch at or shortly before the one with `offset`, and segment_step() to
 * the next one. Both check its offsets. They return 1, 0 at the end, -EBADMSG with the position of
 * the damage, or another -errno. */
[[nodiscard]] int segment_seek(struct segment *seg, int64_t offset, struct segment_cursor *at);
[[nodiscard]] int segment_step(struct segment *seg, struct segment_cursor *at);
/* Finds the first batch with last offset >= `offset`. Returns 1 with its position and header, 0 if
 * there is none (*position is then the end), -EBADMSG, or another -errno. */
[[nodiscard]] int segment_find(struct segment *seg, int64_t offset, int64_t *position,
                               struct batch_header *h);
/* Finds the largest batch boundary in [from, upto]; `from` is one. */
[[nodiscard]] int segment_boundary(struct segment *seg, int64_t from, int64_t upto,
                                   int64_t *boundary);

/* Writes bytes after the last batch, but does not account for them (segment_note()). After an error
 * the written part is cut off. *cut_error is set if that failed as well. */
[[nodiscard]] int segment_write(struct segment *seg, const uint8_t *bytes, size_t size,
                                int *cut_error);
/* segment_reserve() reserves disk blocks for `size` bytes of the log file. segment_trim() frees
 * those after the last batch. 0 or -errno. */
[[nodiscard]] int segment_reserve(struct segment *seg, int64_t size);
[[nodiscard]] int segment_trim(struct segment *seg);
/* Accounts for a batch at `position`, which was the segment's size before it. This updates offsets,
 * timestamps and the sparse indexes. -errno: an index could not be written, and the entry stays in
 * memory. */
[[nodiscard]] int segment_note(struct segment *seg, const struct batch_header *h, int64_t position,
                               int32_t index_interval_bytes);
/* Finds the end offset, the timestamps and the distance from the last index entry. It uses the
 * indexes and the headers after their last entries. seg->size is set before. -EBADMSG if the
 * batches do not fill the file exactly. */
[[nodiscard]] int segment_load_tail(struct segment *seg);
/* Keeps the first `size` bytes, which are whole batches. It does not sync. */
[[nodiscard]] int segment_cut(struct segment *seg, int64_t size);
/* Writes the index entries that are still in memory, including the last one of the time index. */
[[nodiscard]] int segment_store_indexes(struct segment *seg);
/* Whether all index entries are in their files. */
bool segment_indexes_are_stored(const struct segment *seg);
/* Syncs the log file, unless all of it is on disk. The segment is pinned. No lock. */
[[nodiscard]] int segment_sync_batches(struct segment *seg);

/* Like file_cache_settle(), and held batches are written first. After fs_is_full(), they found no
 * room, and the call may be repeated. After another error, all later syncs fail. Any thread, no
 * lock. */
[[nodiscard]] int segment_settle(struct segment *seg);

/* Syncs only the indexes, which were stored before. Any thread, no lock. */
[[nodiscard]] int segment_sync_indexes(struct segment *seg);

/* Renames the files to <name>.deleted. Readers keep the open file. */
[[nodiscard]] int segment_rename_deleted(struct segment *seg);
/* Removes the files now, the log file first. */
[[nodiscard]] int segment_remove(struct segment *seg);
/* Removes the files that segment_rename_deleted() has renamed. */
[[nodiscard]] int segment_remove_deleted(struct segment *seg);
