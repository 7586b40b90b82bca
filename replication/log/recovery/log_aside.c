/* Moves the end of a log to a separate folder: see log_aside.h. */
#include "replication/log/recovery/log_aside.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_internal.h"
#include "replication/log/log_journal.h"

constexpr int COPY_CHUNK = 1024 * 1024;

int log_copy_bytes(const struct fs *fs, struct fs_file from, int64_t position, int64_t end,
                   const char *path)
{
    struct fs_file to;
    int err = fs->open(fs->arg, path, FS_CREATE, &to);
    if (err != 0)
        return err;
    uint8_t *chunk = mem_alloc(COPY_CHUNK);
    for (int64_t at = position; err == 0 && at < end;) {
        size_t size = (size_t)MIN(end - at, (int64_t)COPY_CHUNK);
        int64_t got = fs->read(fs->arg, from, chunk, size, at);
        if (got <= 0)
            err = got < 0 ? (int)got : -EIO;
        else
            err = fs_write_at(fs, to, chunk, (size_t)got, at - position);
        at += MAX(got, (int64_t)0);
    }
    free(chunk);
    if (err == 0)
        err = SYNC(ASIDE_COPY, fs->sync(fs->arg, to));
    fs->close(fs->arg, to);
    return err;
}

static int any_name(void *arg, const char *name)
{
    (void)arg;
    (void)name;
    return 1;
}

int log_aside_make_at(const struct log *log, int64_t offset, char aside[FS_PATH_MAX])
{
    int used = 1;
    for (int i = 1; used > 0; i++) {
        char ending[64], count[16] = "";
        if (i > 1)
            snprintf(count, sizeof(count), "-%d", i);
        snprintf(ending, sizeof(ending), "-at-%" PRId64 "%s-stray", offset, count);
        partition_folder_name(log->dir, log->topic_id, ending, aside);
        used = log->fs->list(log->fs->arg, aside, any_name, nullptr);
    }
    return used == -ENOENT ? log->fs->make_dir(log->fs->arg, aside) : used;
}

static int make_one_of_few(const struct log *log, char aside[FS_PATH_MAX])
{
    int err = partition_folder_stray(log->fs, log->dir, log->topic_id, aside);
    return err == 0 ? log->fs->make_dir(log->fs->arg, aside) : err;
}

/* Copies the batches from `offset` on, because their segment stays in the log. */
static int copy_end(const struct log *log, struct segment *seg, int64_t offset, const char *aside)
{
    struct batch_header h;
    int64_t position;
    char path[FS_PATH_MAX + 32];
    int found = segment_find(seg, offset, &position, &h);
    if (found <= 0)
        return found;
    snprintf(path, sizeof(path), "%s/%020" PRId64 ".log", aside, h.base_offset);
    int err = segment_acquire(seg);
    if (err == 0) {
        err = log_copy_bytes(log->fs, seg->log.file, position, seg->size, path);
        segment_release(seg);
    }
    return err;
}

/* Moves whole segments, the last one first. So the log has no gap at any moment. */
static int move_segments(const struct log *log, size_t from, const char *aside)
{
    for (size_t i = log->segments.count; i > from; i--) {
        const struct segment *seg = log->segments.items[i - 1];
        char path[FS_PATH_MAX], to[FS_PATH_MAX + 32];
        segment_path(seg, ".log", path);
        snprintf(to, sizeof(to), "%s/%020" PRId64 ".log", aside, seg->base_offset);
        int err = log->fs->rename(log->fs->arg, path, to);
        if (err != 0)
            return err;
    }
    return 0;
}

static enum error_code set_aside(struct log *log, int64_t offset, struct log_aside how,
                                 char aside[FS_PATH_MAX])
{
    size_t first = log_segment_floor(log, offset);
    bool stays = log->segments.items[first]->base_offset < offset || (first == 0 && !how.empties);
    char parent[FS_PATH_MAX];
    int err = how.lasts ? log_aside_make_at(log, offset, aside) : make_one_of_few(log, aside);
    if (err != 0)
        return log_disk_error(log, "set records aside", err);
    if (stays)
        err = copy_end(log, log->segments.items[first], offset, aside);
    if (err != 0) { /* there may be a part of a copy */
        if (partition_folder_remove(log->fs, aside) != 0)
            LOG_WARN("could not remove a half-made copy", "dir=%s", aside);
        return log_disk_error(log, "set records aside", err);
    }
    fs_folder_of(log->dir, parent);
    err = SYNC(ASIDE_FOLDER, log->fs->sync_dir(log->fs->arg, parent));
    if (err == 0)
        err = move_segments(log, first + stays, aside);
    if (err == 0)
        err = SYNC(ASIDE_NAMES, log->fs->sync_dir(log->fs->arg, aside));
    return err == 0 ? ERR_NONE : log_half_done(log, "set records aside", err);
}

enum error_code log_set_aside(struct log *log, int64_t offset, struct log_aside how,
                              char aside[FS_PATH_MAX])
{
    aside[0] = '\0';
    if (log->failed)
        return ERR_KAFKA_STORAGE_ERROR;
    if (offset >= log_end_offset(log))
        return ERR_NONE;
    int err = log_leave_journal(log); /* no replay would find a segment that was moved */
    if (err == 0)
        err = log_note_truncation(log, how.empties ? 0 : offset);
    if (err == 0)
        err = log_cutting_begin(log); /* the truncation that follows ends it */
    return err == 0 ? set_aside(log, offset, how, aside)
                    : log_disk_error(log, "set records aside", err);
}
