/*
 * Every log folder has a reserve file, whose blocks are freed when the disk is full. What makes
 * room again (DeleteRecords, deleting topics, retention) has to write a little itself. So does the
 * metadata.
 *
 *   held --- a write met a full disk ---> freed: appends are refused without trying
 *    ^                                      |
 *    +---- twice its size is free again ----+
 */
#include "replication/replicas/reserve.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/logging.h"
#include "replication/replicas/replicas_internal.h"

#define FILE_NAME ".millrace-reserve"
constexpr int ROOM =
    2; /* this many times the reserve must be free before appends are accepted again */
/* A start sees more free space than there is: the metadata log has not allocated its files yet. */
constexpr int ROOM_AT_START = 3;
/* With less than this part of the reserve free, the metadata's database may not be made. */
constexpr int FULL_AT_START = 16;

static void file_path(const char *dir, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/" FILE_NAME, dir);
}

static bool has_room(const struct fs *fs, const char *dir, int64_t reserve_bytes, int times)
{
    int64_t free_bytes = fs->free_bytes(fs->arg, dir);
    return free_bytes >= 0 && free_bytes / times >= reserve_bytes;
}

/* If the file system cannot reserve blocks, there is no reserve. A full disk is noticed all the
 * same. */
static void hold(const struct fs *fs, const char *dir, int64_t reserve_bytes)
{
    char path[FS_PATH_MAX];
    struct fs_file file;
    file_path(dir, path);
    int err = fs->open(fs->arg, path, FS_CREATE, &file);
    if (err == 0) {
        err = fs->reserve(fs->arg, file, reserve_bytes);
        fs->close(fs->arg, file);
    }
    if (err != 0)
        LOG_WARN("could not reserve disk space", "file=%s error=\"%s\"", path, strerror(-err));
}

/* Whether an earlier process has left the reserve file. */
static bool is_held(const struct fs *fs, const char *dir)
{
    char path[FS_PATH_MAX];
    struct fs_file file;
    file_path(dir, path);
    if (fs->open(fs->arg, path, FS_READ, &file) != 0)
        return false;
    fs->close(fs->arg, file);
    return true;
}

void reserve_before_start(const struct fs *fs, const char *dir, int64_t reserve_bytes)
{
    char path[FS_PATH_MAX];
    file_path(dir, path);
    int64_t free_bytes = fs->free_bytes(fs->arg, dir);
    /* reserve_open() then finds no file, and reports the full disk. */
    if (free_bytes >= 0 && free_bytes < reserve_bytes / FULL_AT_START)
        (void)!fs->remove(fs->arg, path);
}

bool reserve_after_start(const struct fs *fs, const char *dir, int64_t reserve_bytes)
{
    if (reserve_bytes <= 0)
        return true;
    if (!is_held(fs, dir) && !has_room(fs, dir, reserve_bytes, ROOM_AT_START))
        return false;
    hold(fs, dir, reserve_bytes);
    return true;
}

void reserve_open(struct log_dir *dir)
{
    struct replicas *rs = dir->owner;
    if (!dir->failed && !reserve_after_start(rs->fs, dir->path, rs->options.reserve_bytes))
        reserve_give(rs, (int)(dir - rs->dirs)); /* what is left is needed for making room */
}

static bool may_append(const struct replicas *rs, const struct log_dir *dir)
{
    return has_room(rs->fs, dir->path, rs->options.reserve_bytes, ROOM);
}

void reserve_give(struct replicas *rs, int index)
{
    struct log_dir *dir = &rs->dirs[index];
    char path[FS_PATH_MAX];
    if (rs->options.reserve_bytes <= 0 || atomic_exchange(&dir->full, true))
        return;
    file_path(dir->path, path);
    int err = dir->fs->remove(dir->fs->arg, path);
    LOG_ERROR("the disk of a log folder is full",
              "dir=%s reserve=%s next=\"appends are refused until there is free space\"", dir->path,
              err == 0 ? "given up" : "none");
}

bool reserve_help(struct replicas *rs, int index)
{
    const struct log_dir *dir = &rs->dirs[index];
    if (rs->options.reserve_bytes <= 0 || atomic_load(&dir->full) || may_append(rs, dir))
        return false;
    reserve_give(rs, index);
    return true;
}

void reserve_tick(struct log_dir *dir)
{
    if (atomic_exchange(&dir->disk.lacked_room, false))
        (void)!reserve_help(dir->owner, (int)(dir - dir->owner->dirs));
    if (!atomic_load(&dir->full) || !may_append(dir->owner, dir))
        return;
    hold(dir->owner->fs, dir->path, dir->owner->options.reserve_bytes);
    atomic_store(&dir->full, false);
    LOG_INFO("a log folder has room again", "dir=%s", dir->path);
    replicas_roles_due(dir->owner);
}

void replicas_disk_full(struct replicas *rs, const char *path)
{
    for (int i = 0; i < rs->dirs_count; i++) {
        size_t size = strlen(rs->dirs[i].path);
        if (strncmp(path, rs->dirs[i].path, size) == 0 && path[size] == '/')
            reserve_give(rs, i);
    }
}
