/* Truncates the log at its end, which is durable when the call returns, and raises its start. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/log_internal.h"
#include "replication/log/log_journal.h"
#include "replication/log/log_start.h"

int log_note_truncation(struct log *log, int64_t offset)
{
    log->truncation_told = false;
    if (offset >= log->checkpoint_bound)
        return 0;
    int err = log_write_number(log->fs, log->dir, LOG_TRUNCATION_FILE,
                               MIN(offset, log->flushed_end_offset));
    log->truncation_noted = log->truncation_noted || err == 0;
    return err;
}

int log_cutting_begin(struct log *log)
{
    char path[FS_PATH_MAX];
    log_path(log, LOG_CUTTING_FILE, path);
    return fs_put_text(log->fs, path, ""); /* without bytes, it also fits on a full disk */
}

void log_cutting_end(struct log *log)
{
    char path[FS_PATH_MAX];
    log_path(log, LOG_CUTTING_FILE, path);
    (void)log->fs->remove(log->fs->arg, path); /* a file that stays only costs two syncs */
}

static int remove_last(struct log *log)
{
    struct segment *seg = log_active(log);
    int err = segment_remove(seg);
    if (err != 0)
        return err;
    log->segments.count--;
    segment_unref(seg);
    return 0;
}

/* Removes the batches at and above `offset` from the last segments. */
static int cut_segments(struct log *log, int64_t offset)
{
    while (log->segments.count > 1 && log_active(log)->base_offset >= offset) {
        int err = remove_last(log);
        if (err != 0)
            return err;
    }
    struct segment *active = log_active(log);
    struct batch_header h;
    int64_t position;
    int found = segment_find(active, offset, &position, &h);
    if (found < 0)
        return found;
    atomic_store(&active->sealed, false);
    atomic_store(&active->indexed, false);
    int err = segment_cut(active, position);
    /* The new end is read from the last batch's offset, which no checksum covers. */
    return err == 0 && active->end_offset > offset ? -EBADMSG : err;
}

/* Syncs everything that is left. The log is then flushed to its end. */
static int sync_all(struct log *log)
{
    for (size_t i = log_first_unsynced(log); i < log->segments.count; i++) {
        int err = SYNC(TRUNCATED_SEGMENTS, log_sync_segment(log->segments.items[i]));
        if (err != 0)
            return fs_is_short(err) ? err : fs_error_final(err); /* see log_flush_end() */
    }
    int err = log->epochs_put > log->epochs_synced
                  ? SYNC(TRUNCATED_EPOCHS, fs_sync_path(log->fs, log->epochs.path))
                  : 0;
    return err != 0 ? err : SYNC(TRUNCATED_NAMES, log->fs->sync_dir(log->fs->arg, log->dir));
}

static void lower_start(struct log *log)
{
    if (log->start_offset <= log_end_offset(log))
        return;
    log_begin_life(log);
    log->start_offset = log_end_offset(log);
    log->start_stored = MIN(log->start_stored, log->start_offset);
    log->start_lowered = true;
}

enum error_code log_truncate(struct log *log, int64_t offset, int64_t now_ms)
{
    if (log->failed)
        return ERR_KAFKA_STORAGE_ERROR;
    if (offset < log->segments.items[0]->base_offset)
        return log_truncate_fully(log, offset);
    int64_t end = log_end_offset(log);
    if (offset < end) {
        LOG_INFO("truncating", "dir=%s from=%" PRId64 " to=%" PRId64, log->dir, end, offset);
        int err = log_settle(log);
        if (err == 0)
            err = log_leave_journal(log);
        if (err == 0)
            err = log_note_truncation(log, offset);
        if (err == 0)
            err = log_cutting_begin(log);
        if (err != 0)
            return log_disk_error(log, "note truncation", err);
        log->truncations++;
        log->compaction = nullptr;
        log_clear_marks(log);
        log_remove_snapshots(log, offset + 1, INT64_MAX);
        err = cut_segments(log, offset);
        log->flushed_end_offset = MIN(log->flushed_end_offset, log_end_offset(log));
        if (err == 0)
            err = sync_all(log);
        if (err != 0)
            return log_half_done(log, "truncate", err);
        log_cutting_end(log);
        log_note_flushed(log, log_end_offset(log));
        lower_start(log);
        log_lower_cleaned(log, log_end_offset(log));
        err = log_rebuild_producers(log, INT64_MAX, now_ms);
        if (err != 0)
            return log_half_done(log, "rebuild producer state", err);
    }
    /* If compaction left a gap before `offset`, the log now ends below `offset`. */
    int err = epochs_truncate_end(&log->epochs, MIN(offset, log_end_offset(log)));
    return err == 0 ? ERR_NONE : log_half_done(log, "truncate epochs", err);
}

enum error_code log_truncate_fully(struct log *log, int64_t offset)
{
    if (log->failed)
        return ERR_KAFKA_STORAGE_ERROR;
    LOG_INFO("starting over", "dir=%s end=%" PRId64 " at=%" PRId64, log->dir, log_end_offset(log),
             offset);
    int64_t created_ms = log_active(log)->created_ms;
    int err = log_settle(log);
    if (err == 0)
        err = log_leave_journal(log);
    /* If this fails half way, the next checkpoint already tells of `offset`. */
    log->checkpoint_bound = MAX(log->checkpoint_bound, offset);
    if (err == 0)
        err = log_note_truncation(log, 0);
    if (err == 0)
        err = log_cutting_begin(log);
    /* The epochs are cleared first. Otherwise, after a crash, those of removed records would stay,
     * because recovery only adds the epochs that it finds. */
    if (err == 0)
        err = epochs_clear(&log->epochs);
    if (err != 0) /* nothing has changed yet */
        return log_disk_error(log, "note truncation", err);
    log->truncations++;
    log->compaction = nullptr;
    log_remove_snapshots(log, 0, INT64_MAX);
    while (err == 0 && log->segments.count > 0)
        err = remove_last(log);
    if (log->segments.count == 0) {
        int add_err = log_add_segment(log, offset, created_ms);
        if (add_err != 0) { /* only in memory, because a failed log must still answer questions */
            struct segment *seg = segment_new(log->fs, log->dir, offset);
            vec_push(&log->segments, seg);
            err = add_err;
        }
    }
    log_clear_marks(log);
    producers_deinit(&log->producers);
    log_begin_life(log);
    log->start_offset = log->flushed_end_offset = offset;
    log->start_behind = log->start_lowered = false;
    log_lower_cleaned(log, 0);
    if (err == 0)
        err = log_store_start(log, offset, log->lives);
    if (err == 0)
        err = sync_all(log);
    if (err != 0)
        return log_half_done(log, "start over", err);
    log_cutting_end(log);
    return ERR_NONE;
}

enum error_code log_raise_start(struct log *log, int64_t offset)
{
    if (log->failed)
        return ERR_KAFKA_STORAGE_ERROR;
    if (offset <= log->start_offset)
        return ERR_NONE;
    if (offset > log_end_offset(log))
        return ERR_OFFSET_OUT_OF_RANGE;
    /* The flush that stores the new start may be the first one of a fresh log. It then syncs the
     * epochs' file, which must exist. */
    int err = log->epochs.deferred ? epochs_settle(&log->epochs) : 0;
    if (err != 0)
        return log_disk_error(log, "write epochs", err);
    if (!log->start_behind)
        log->start_stored = log->start_offset;
    log->start_behind = true;
    log->start_offset = offset;
    /* Retention deletes the segments below the new start. */
    epochs_truncate_start(&log->epochs, offset);
    return ERR_NONE;
}
