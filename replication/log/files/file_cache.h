/*
 * Limits how many log files of a node are open. The files that were not used for a long time
 * are closed first.
 *
 *   closed --acquire--> in use (counted) --last release--> kept --evicted--> closed
 *
 * The cache keeps a file by counting as one of its users. So while the file is kept, a use only
 * changes that count, and takes no lock.
 *
 * Only idle files are closed. So if more files are in use at the same time, their number may exceed
 * the limit. A file with unsynced bytes is synced before it is closed, because a write error would
 * not be reported after it is opened again. If that sync fails, the error is kept with the file.
 * A thread of the file's disk does that sync (fs->later). Only if the limit is exceeded by half,
 * the caller has to, so that the node keeps descriptors for its connections.
 *
 * Any thread may call these functions; a lock inside is held briefly. The cache is
 * reference-counted: its creator and every file in it have a reference.
 */
#pragma once

#include <stdatomic.h>

#include "proto/base/list.h"
#include "replication/log/files/fs.h"

struct file_cache;

/* Embedded in the owner of the file. All fields belong to the cache. The owner may only read
 * `file`, while it is in use. */
struct cached_file {
    struct list link; /* among the kept files, or those that wait for their last sync */
    struct fs_file file;
    const struct fs *fs;          /* the owner may set it at first; NULL: the table of the cache */
    atomic_int users;             /* it becomes 0, or stops being 0, only under the lock */
    atomic_bool used;             /* since it took its place among the kept files */
    atomic_bool dirty;            /* written since the last sync began */
    struct running_sync *syncing; /* NULL: no thread syncs it */
    int error;                    /* of the first sync that failed; all later ones fail with it */
};

/* The caller owns the reference. open_max >= 1. */
struct file_cache *file_cache_new(const struct fs *fs, int open_max);
struct file_cache *file_cache_ref(struct file_cache *cache);
void file_cache_unref(struct file_cache *cache);
int file_cache_open_count(struct file_cache *cache);
/* Call this when no file descriptor is left. Closes up to half of the files, if they need no sync.
 * Returns false if none was closed. */
bool file_cache_spare(struct file_cache *cache);

/* Takes over a file that was just opened, and is not in use. */
void file_cache_add(struct file_cache *cache, struct cached_file *f, struct fs_file file);
/* Opens the file if necessary, and keeps it open until file_cache_release(). 0 or -errno. */
[[nodiscard]] int file_cache_acquire(struct file_cache *cache, struct cached_file *f,
                                     const char *path);
/* Does the same if the file is open, so that the caller need not make the path. */
[[nodiscard]] bool file_cache_acquire_open(struct file_cache *cache, struct cached_file *f);
void file_cache_release(struct file_cache *cache, struct cached_file *f);
/* Closes the file, which is not in use. */
void file_cache_remove(struct file_cache *cache, struct cached_file *f);

/* Notes that a file in use was changed. Call it after the change. Only such a file is synced. */
void file_cache_wrote(struct file_cache *cache, struct cached_file *f);

/* These work with a file that need not be in use, or open, or have its name any more. */

/* Starts to write its unsynced bytes to the disk, so that a later sync has less to wait for. */
void file_cache_write_back(struct file_cache *cache, struct cached_file *f);
/* Makes sure that all bytes written so far are on disk. 0, or -errno if any sync of the file has
 * ever failed. */
[[nodiscard]] int file_cache_settle(struct file_cache *cache, struct cached_file *f);
/* Notes an error as if a sync had failed with it. */
void file_cache_fail(struct file_cache *cache, struct cached_file *f, int err);
/* Returns that error, without a sync. */
[[nodiscard]] int file_cache_error(struct file_cache *cache, const struct cached_file *f);
