/*
 * The table of file operations that everything in this folder uses. The real one is here. tests/sim
 * has a simulated one, which loses unsynced data in a crash, tears writes, and has full and failing
 * disks.
 *
 * Paths are absolute, or relative to the process's folder. All functions return 0 (or a count) or
 * -errno, and may be called on any thread.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "proto/base/check.h"

constexpr int FS_PATH_MAX = 4096; /* size of a path with its final NUL */
constexpr int FS_PAGE = 4096;
constexpr int FS_PARTS_MAX = 64; /* the most pieces that one write may have */
#define FS_FILE_NONE ((struct fs_file){-1})

/* An open file. `fd` is a real descriptor, which sendfile takes, or a number of the simulator. */
struct fs_file {
    int fd;
};

enum fs_open_mode {
    FS_READ,      /* must exist */
    FS_WRITE,     /* must exist; read and write */
    FS_CREATE,    /* created when missing; read and write */
    FS_CREATE_NEW /* -EEXIST if it exists */
};

struct file_cache;

struct fs {
    void *arg;
    struct file_cache *files; /* the open log files; NULL: their number has no limit */
    int (*open)(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *file);
    void (*close)(void *arg, struct fs_file file);
    /* Returns the number of bytes read. It is smaller than `size` only at the end of the file. */
    int64_t (*read)(void *arg, struct fs_file file, void *out, size_t size, int64_t position);
    /* Writes everything. After an -errno, a part may be written. */
    int (*write)(void *arg, struct fs_file file, const struct iovec *parts, int count,
                 int64_t position);
    /* Tells the page cache that these bytes will not be read again soon. */
    void (*uncache)(void *arg, struct fs_file file, int64_t position, int64_t size);
    /* Asks the disk to write what the page cache has. It makes nothing durable, and only a sync
     * tells an error. */
    void (*write_back)(void *arg, struct fs_file file);
    /* The same for a range, as background work, and it waits for the disk. May be NULL. */
    void (*write_out)(void *arg, struct fs_file file, int64_t position, int64_t size);
    /* While this is on, writes pass the page cache by, and still need a sync. Their memory,
     * position and size are multiples of FS_PAGE. After -EINVAL, from this or from a write, go
     * without. */
    int (*direct)(void *arg, struct fs_file file, bool on);
    /* Reserves disk blocks for [0, size). The file's size does not change. truncate() to that size
     * frees the blocks after it. A call that fails may have taken some. */
    int (*reserve)(void *arg, struct fs_file file, int64_t size);
    int (*truncate)(void *arg, struct fs_file file, int64_t size);
    /* fdatasync. After an error the file's unsynced bytes may be lost, so syncing again proves
     * nothing. Such an error is never a shortage of file descriptors or memory (fs_is_short()). */
    int (*sync)(void *arg, struct fs_file file);
    int64_t (*size)(void *arg, struct fs_file file);
    int (*rename)(void *arg, const char *from, const char *to);
    int (*remove)(void *arg, const char *path);   /* a file or an empty folder */
    int (*make_dir)(void *arg, const char *path); /* 0 if it exists already */
    /* Makes the creations, renames and removals in a folder durable. */
    int (*sync_dir)(void *arg, const char *path);
    /* Calls `each` with every name except . and .., in byte order. Stops at the first non-zero
     * result. */
    int (*list)(void *arg, const char *path, int (*each)(void *each_arg, const char *name),
                void *each_arg);
    int64_t (*free_bytes)(void *arg, const char *path);
    /* Returns when the file was last written, by the wall clock. */
    int64_t (*written_ms)(void *arg, const char *path);
    /* May be NULL. Sets that time to now. Some file systems sync no folder that is unchanged. */
    void (*touch)(void *arg, const char *path);
    /* These two may be NULL. The first returns the disk space of a file that has no name any more,
     * else 0. The second runs a job on a thread that may wait for this disk. */
    int64_t (*unlinked_bytes)(void *arg, struct fs_file file);
    void (*later)(void *arg, void (*run)(void *job), void *job);
    /* May be NULL. Returns 0 only if the file has no name, and no other descriptor in any process.
     * It may then be truncated, and `path` has its last name. In any case, *file may change. */
    int (*take_unlinked)(void *arg, struct fs_file *file, char path[FS_PATH_MAX]);
};

/* The operating system's files. `arg` is NULL or a file cache. When no file descriptor is left, the
 * cache closes idle files and the call is tried again. */
extern const struct fs fs_real;

/* Two kinds of errors may pass. The caller then refuses what it was asked for, and the request can
 * be repeated. These errors do not mean that the disk or a file is broken. */
bool fs_is_full(int err);  /* the disk or the quota is full */
bool fs_is_short(int err); /* no file descriptor or memory is left, or a read would wait */
bool fs_error_passes(int err);
/* The owner, the mode or the mount forbids the access. Nothing is broken. */
bool fs_is_denied(int err);
/* For an error in the middle of a change: an error that may pass becomes -EIO, others stay. */
int fs_error_final(int err);

/* For small files such as checkpoints. fs_read_text() returns the whole content with a final NUL,
 * on the heap; the caller frees it. -EFBIG above size_max. fs_write_text() writes a temporary file,
 * syncs it and renames it, so that a crash leaves either the old or the new content. */
[[nodiscard]] int fs_read_text(const struct fs *fs, const char *path, char **text, size_t size_max);
[[nodiscard]] int fs_write_text(const struct fs *fs, const char *path, const char *text);
/* Like fs_write_text(), but without a sync. After a power cut the file may be missing or torn.
 * Otherwise it has the old or the new content. */
[[nodiscard]] int fs_replace_text(const struct fs *fs, const char *path, const char *text);
/* Writes the file in place and without a sync. After a power cut it may be missing, empty or
 * torn. */
[[nodiscard]] int fs_put_text(const struct fs *fs, const char *path, const char *text);
/* The same, but syncs the file, though not its folder. */
[[nodiscard]] int fs_put_synced_text(const struct fs *fs, const char *path, const char *text);
/* Creates a real folder and those above it, durably. Folders that exist stay as they are. */
[[nodiscard]] int fs_make_path(const char *dir, unsigned mode);
/* Syncs a file that is given by its path. */
[[nodiscard]] int fs_sync_path(const struct fs *fs, const char *path);
/* Returns 0 if the file exists, -ENOENT if not, or another -errno if that is unknown. */
int fs_find_file(const struct fs *fs, const char *path);

/* Returns the folder of a path; "." if the path has none. */
void fs_folder_of(const char *path, char folder[FS_PATH_MAX]);
/* Writes one piece with fs->write(). */
[[nodiscard]] int fs_write_at(const struct fs *fs, struct fs_file file, const void *data,
                              size_t size, int64_t position);
/* Calls fs->write_out(), if there is one. */
void fs_write_out(const struct fs *fs, struct fs_file file, int64_t position, int64_t size);
