/*
 * The file operations of one log folder. They call those of another table, and measure the ones
 * that a commit may need. Freeing a large file takes long on a good disk, and is not measured.
 *
 * The kernel frees a file when it has no name and is closed. If the caller would hold others up
 * (proto/base/waiting.h), a thread of the disk does that close. So such a caller may remove and
 * replace files: it only changes their names.
 *
 * Freeing, write_out(), and the large reads and writes of a background thread go to the disk in
 * pieces (pieces.h).
 */
#pragma once

#include "proto/base/thread.h"
#include "proto/base/work_queue.h"
#include "replication/disk/meter.h"
#include "replication/disk/pieces.h"
#include "replication/log/files/fs.h"

struct disk {
    struct fs fs;           /* constant */
    const struct fs *below; /* constant */
    const char *path;       /* constant: of the log folder */
    struct meter meter;
    struct pieces pieces;
    struct work_queue *closer; /* for fs.later(), which must not wait behind freeing */
    struct work_queue *freer;
    atomic_int files_to_free; /* in that queue */
    atomic_int denials;       /* how many calls have failed with fs_is_denied() */
    atomic_bool lacked_room;  /* blocks could not be reserved; its reader clears it */
    atomic_bool broken; /* a sync has failed, or the device has: the page cache may be wrong */
};

/* The last file or folder that this thread could not open or list, on any disk. The logs pass only
 * an error code on, and a report needs the name. */
struct disk_refusal {
    int error; /* -errno; 0: there was none since the caller has cleared it */
    char path[FS_PATH_MAX];
};
struct disk_refusal *disk_last_refusal(void);

/* Between these two, what the calling thread reads and writes is background work, on any disk. No
 * commit may wait for the thread meanwhile. */
void disk_background_begin(void);
void disk_background_end(void);

/* For how long this thread has been in the writes and syncs of any disk. */
int64_t disk_writing_us(void);

/* `path` is borrowed. */
void disk_init(struct disk *d, const struct fs *below, const char *path);
void disk_deinit(struct disk *d);
