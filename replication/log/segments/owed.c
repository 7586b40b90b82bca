/* See owed.h. Above the bits of the files, seg->owed counts the additions. So a sync pays only for
 * what was owed when it began. */
#include "replication/log/segments/owed.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mutant.h"
#include "replication/log/files/file_names.h"

void owed_add(struct segment *seg, unsigned files)
{
    atomic_fetch_add(&seg->owed, OWED_ALL + 1);
    atomic_fetch_or(&seg->owed, files);
}

unsigned owed_files(const struct segment *seg)
{
    return atomic_load(&seg->owed) & OWED_ALL;
}

void owed_forget(struct segment *seg, unsigned files)
{
    atomic_fetch_and(&seg->owed, ~files);
}

/* A file is missing if the log was removed meanwhile. */
static int sync_in(const struct fs *fs, const char *dir, const char *name)
{
    char path[FS_PATH_MAX + 32];
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    int err = fs_sync_path(fs, path);
    return err == -ENOENT ? 0 : err;
}

/* If the folder is gone, a power cut must not bring it back without its files. */
static int sync_names(const struct fs *fs, const char *dir)
{
    char parent[FS_PATH_MAX];
    int err = fs->sync_dir(fs->arg, dir);
    fs_folder_of(dir, parent);
    return err == -ENOENT ? SYNC(OWED_FOLDER_GONE, fs->sync_dir(fs->arg, parent)) : err;
}

static int files_sync(struct segment *seg, unsigned files)
{
    char dir[FS_PATH_MAX];
    fs_folder_of(seg->path, dir);
    int err = files & OWED_INDEXES ? SYNC(OWED_INDEXES, segment_sync_indexes(seg)) : 0;
    if (err == 0 && (files & OWED_METADATA))
        err = SYNC(OWED_ID, sync_in(seg->fs, dir, LOG_METADATA_FILE));
    if (err == 0 && (files & OWED_EPOCHS))
        err = SYNC(OWED_EPOCHS, sync_in(seg->fs, dir, LOG_EPOCHS_FILE));
    return err == 0 && (files & OWED_FOLDER) ? SYNC(OWED_NAMES, sync_names(seg->fs, dir)) : err;
}

int owed_pay(struct segment *seg)
{
    unsigned owed = atomic_load(&seg->owed);
    if ((owed & OWED_ALL) == 0)
        return 0;
    int err = file_cache_error(seg->files, &seg->log); /* a second sync would prove nothing */
    if (err == 0)
        err = files_sync(seg, owed);
    if (err == 0)
        (void)atomic_compare_exchange_strong(&seg->owed, &owed, owed & ~(unsigned)OWED_ALL);
    else if (fs_is_short(err) || err == -EACCES || err == -EPERM) /* a file was not opened */
        return fs_is_short(err) ? err : -EAGAIN;
    else
        file_cache_fail(seg->files, &seg->log, err);
    return fs_error_final(err);
}

/* Another thread may have failed to pay, although this one then succeeds. */
int owed_settle(struct segment *seg)
{
    int err = segment_settle(seg);
    if (err == 0)
        err = owed_pay(seg);
    return err != 0 ? err : file_cache_error(seg->files, &seg->log);
}
