/*
 * Copies a partition's folder, also while a node in another process writes to it.
 *
 * The copy has whole batches with right checksums, the topic's id, and the log's start. Indexes,
 * leader epochs and producer state are left out: a node builds them from the batches.
 */
#pragma once

#include "proto/records.h"
#include "replication/log/files/fs.h"

struct journal_ends;

struct log_copy {
    const struct fs *fs; /* real files */
    const char *from;
    const char *to; /* is created; NULL: the files are only read */
    struct uuid topic_id;
    /* An earlier copy, or NULL. Closed segments that have not changed become hard links to it,
     * unless they are damaged there. */
    const char *earlier;
    struct journal_ends *ends; /* what the segments lack; may be NULL */
    bool to_backup;            /* the copy gets checksums (checksums.h) */
    bool from_backup;          /* the files are compared with their checksums, if they have any */
    /* Sees each batch that is copied, in order. May be NULL. */
    void (*each)(void *arg, const struct batch_header *h);
    void *arg;
};

struct log_copied {
    int64_t bytes;
    int64_t end_offset;
    int64_t gaps_end;   /* the last base offset that is above the end of the segment before, or 0 */
    int64_t closed_end; /* the base offset of the last segment */
    /* When the newest segment with missing offsets was written, or 0. Links are not looked at. */
    int64_t compacted_ms;
    int64_t records;
    int64_t written_ms; /* when the segment that is being copied was last written */
    /* After damage in a backup: the first damaged file or "", and how many bytes of batches come
     * before the damage. */
    char damaged_file[40];
    int64_t sound_bytes;
    bool start_is_damaged;
    bool earlier_is_damaged; /* a segment was copied, because its earlier copy differs */
    bool write_failed;       /* the error is one of the target */
};

/* Makes the copy durable, but not its name in the parent folder. After an error there is no copy.
 *   -ENOENT    this topic has no such folder
 *   -EAGAIN    the node replaced or cut segments meanwhile
 *   -EBADMSG   a closed segment is damaged, or was being cut; any file of a backup is */
[[nodiscard]] int log_copy(const struct log_copy *c, struct log_copied *out);

/* Copies the first `bytes` of the batches of a damaged backup. The folder may be missing. */
[[nodiscard]] int log_copy_beginning(const struct log_copy *c, int64_t bytes, bool with_start,
                                     struct log_copied *out);

/* Keeps the first `bytes` of the batches in a copy, durably. 0 or -errno. */
[[nodiscard]] int log_copy_shorten(const struct fs *fs, const char *dir, int64_t bytes);

/* The base offset of a copy's first segment; 0 without one. 0 or -errno. */
[[nodiscard]] int log_copy_first_offset(const struct fs *fs, const char *dir, int64_t *offset);
/* Removes the segments that begin below `offset`, and the stored log start, durably. */
[[nodiscard]] int log_copy_begin_at(const struct fs *fs, const char *dir, int64_t offset);
/* Stores a log start that lies inside the first segment, durably. */
[[nodiscard]] int log_copy_set_start(const struct fs *fs, const char *dir, int64_t offset);
