/* A log's mark, and its segments that rely on the journal. */
#include "replication/log/log_journal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/mutant.h"
#include "replication/log/log_internal.h"

void log_mark_path(const char *dir, int64_t mark, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%020" PRId64 LOG_MARK_SUFFIX, dir, mark);
}

int64_t log_unflushed_bytes(const struct log *log)
{
    return log_active(log)->size - log_active(log)->flushed_size;
}

bool log_may_journal(const struct log *log)
{
    bool more = log->fresh || log->start_behind || log->epochs_put > log->epochs_synced ||
                !atomic_load(&log_active(log)->named) ||
                log_first_unsynced(log) + 1 != log->segments.count;
    return log->journal_mark != 0 && !log->leaves_journal && !log->failed && !more;
}

void log_join_journal(struct log *log, int64_t mark)
{
    char path[FS_PATH_MAX];
    struct fs_file file;
    if (log->journal_mark != 0)
        return;
    log_mark_path(log->dir, mark, path);
    if (log->fs->open(log->fs->arg, path, FS_CREATE_NEW, &file) != 0)
        return;
    log->fs->close(log->fs->arg, file);
    log->journal_mark = mark;
    atomic_store(&log_active(log)->named, false); /* the next flush syncs the folder */
}

void log_hold_appends(struct log *log, bool holds)
{
    log_active(log)->holds = holds && log_active(log)->journaled;
}

int log_write_held(struct log *log)
{
    log_hold_appends(log, false);
    return held_end(log_active(log));
}

/* Segments may be added during the syncs. */
static int sync_journaled(struct log *log)
{
    for (size_t i = 0; i < log->segments.count; i++) {
        struct segment *seg = log->segments.items[i];
        int err = seg->journaled ? segment_settle(seg) : 0;
        if (err != 0)
            return err;
        seg->journaled = seg->holds = false;
    }
    return 0;
}

int log_leave_journal(struct log *log)
{
    char path[FS_PATH_MAX];
    if (log->journal_mark == 0)
        return 0;
    log->leaves_journal = true; /* after an error, the mark may be there or not */
    log_mark_path(log->dir, log->journal_mark, path);
    int err = MUTANT(MUTANT_MARK_GOES_UNSYNCED) ? 0 : sync_journaled(log);
    if (err == 0)
        err = log->fs->remove(log->fs->arg, path);
    if (err == 0 || err == -ENOENT)
        err = log->fs->sync_dir(log->fs->arg, log->dir);
    if (err != 0)
        return err;
    log->journal_mark = 0;
    log->leaves_journal = false;
    return 0;
}

void log_check_journaled(struct log *log)
{
    FOR_EACH (seg, log->segments.items, (ptrdiff_t)log->segments.count) {
        int err = (*seg)->journaled ? file_cache_error((*seg)->files, &(*seg)->log) : 0;
        if (err != 0)
            (void)log_disk_error(log, "fsync", fs_error_final(err));
    }
}
