/* What is known about a log, small changes to it, and closing it. The larger operations are in
 * log_*.c, recovery.c and retention.c. */
#include "replication/log/log_internal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/base/search.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_journal.h"
#include "replication/log/log_purges.h"
#include "replication/log/log_start.h"
#include "replication/log/summary.h"

struct log_config log_config_default(void)
{
    return (struct log_config){
        .segment_bytes = 1024 * 1024 * 1024,
        .segment_ms = INT64_C(7) * 24 * 3600 * 1000,
        .flush_messages = INT64_MAX,
        .flush_ms = INT64_MAX,
        .index_interval_bytes = 4096,
        .index_bytes_max = 10 * 1024 * 1024,
        .retention_ms = INT64_C(7) * 24 * 3600 * 1000,
        .retention_bytes = -1,
        .file_delete_delay_ms = 60000,
        .producer_id_expiration_ms = INT64_C(24) * 3600 * 1000,
        .delete_retention_ms = INT64_C(24) * 3600 * 1000,
        .min_compaction_lag_ms = 0,
        .max_compaction_lag_ms = INT64_MAX,
        .min_cleanable_dirty_ratio = 0.5,
        .delete_enabled = true,
        .compact_enabled = false,
    };
}

void log_configure(struct log *log, const struct log_config *config)
{
    log->config = *config;
}

int64_t log_start_offset(const struct log *log)
{
    return log->start_offset;
}

bool log_start_is_behind(const struct log *log)
{
    return log->start_behind && !log->failed;
}

int64_t log_stored_start_offset(const struct log *log)
{
    return log->start_behind ? MAX(log->start_stored, log_first_base_offset(log))
                             : log->start_offset;
}

int64_t log_first_base_offset(const struct log *log)
{
    return log->segments.items[0]->base_offset;
}

enum error_code log_restore(struct log *log, int64_t start_offset, int64_t cleaned_offset)
{
    int err = log_restore_cleaned(log, cleaned_offset);
    if (err != 0)
        return log_disk_error(log, "read cleaned offset", err);
    /* The checkpoint is written later than the log's own file, and may be from before a cut.
     * After a clean stop it is not, and the log's file may be an older one. */
    if (log->recovery.has_start)
        return log->recovery.was_clean && start_offset <= log_end_offset(log)
                   ? log_raise_start(log, start_offset)
                   : ERR_NONE;
    log->start_lowered = start_offset > log_end_offset(log);
    return log_raise_start(log, MIN(start_offset, log_end_offset(log)));
}

int64_t log_end_offset(const struct log *log)
{
    return log_active(log)->end_offset;
}

int64_t log_flushed_end_offset(const struct log *log)
{
    return log->flushed_end_offset;
}

int64_t log_size_bytes(const struct log *log)
{
    int64_t size = 0;
    FOR_EACH (seg, log->segments.items, (ptrdiff_t)log->segments.count)
        size += (*seg)->size;
    return size;
}

size_t log_segment_floor(const struct log *log, int64_t offset)
{
    size_t above = SEARCH(i, log->segments.count, log->segments.items[i]->base_offset <= offset);
    return above > 0 ? above - 1 : 0;
}

void log_path(const struct log *log, const char *name, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%s", log->dir, name);
}

void log_snapshot_path(const struct log *log, int64_t offset, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%020" PRId64 ".snapshot", log->dir, offset);
}

enum error_code log_disk_error(struct log *log, const char *what, int err)
{
    bool passes = fs_error_passes(err);
    if (passes && log->refused == 0)
        LOG_ERROR(
            fs_is_full(err) ? "disk is full" : "a log cannot be written for now",
            "dir=%s doing=%s reason=\"%s\" next=\"writes are refused until the error is gone\"",
            log->dir, what, strerror(-err));
    if (!passes && !log->failed)
        LOG_ERROR("log failed", "dir=%s doing=%s reason=\"%s\" next=\"replica goes offline\"",
                  log->dir, what, strerror(-err));
    if (passes)
        log->refused = err;
    else if (log->failure == 0 || fs_is_denied(log->failure))
        log->failure = err;
    log->failed = log->failed || !passes;
    log->interrupted = log->interrupted && passes;
    return ERR_KAFKA_STORAGE_ERROR;
}

enum error_code log_half_done(struct log *log, const char *what, int err)
{
    log->interrupted = log->interrupted || !log->failed;
    (void)log_disk_error(log, what, err);
    log->failed = true;
    return ERR_KAFKA_STORAGE_ERROR;
}

bool log_is_interrupted(const struct log *log)
{
    return log->interrupted;
}

bool log_has_truncation_note(const struct log *log)
{
    return log->truncation_noted || log->cleaned_noted || log->cleaned_before > 0;
}

bool log_met_full_disk(const struct log *log)
{
    return fs_is_full(log->refused);
}

bool log_is_failed(const struct log *log)
{
    return log->failed;
}

int log_failure(const struct log *log)
{
    return log->failure;
}

enum error_code log_read_error(struct log *log, const char *what, int err)
{
    if (err != -EAGAIN) /* the reader did not want to wait (page_cache.h) */
        LOG_ERROR("could not read log", "dir=%s doing=%s reason=\"%s\"", log->dir, what,
                  strerror(-err));
    return err == -EBADMSG ? ERR_CORRUPT_MESSAGE : ERR_KAFKA_STORAGE_ERROR;
}

void log_close(struct log *log)
{
    if (log == nullptr)
        return;
    FOR_EACH (seg, log->segments.items, (ptrdiff_t)log->segments.count) {
        (void)!held_end(*seg); /* what was flushed is in the journal, too */
        segment_unref(*seg);
    }
    FOR_EACH (deleted, log->deleted.items, (ptrdiff_t)log->deleted.count)
        segment_unref(deleted->segment);
    vec_deinit(&log->segments);
    vec_deinit(&log->deleted);
    vec_deinit(&log->snapshots);
    epochs_deinit(&log->epochs);
    producers_deinit(&log->producers);
    buffer_deinit(&log->scratch);
    mutex_deinit(&log->start_lock);
    free(log->dir);
    free(log);
}

int log_retire(struct log *log, char retired[FS_PATH_MAX])
{
    const struct fs *fs = log->fs;
    char from[FS_PATH_MAX];
    snprintf(from, sizeof(from), "%s", log->dir);
    partition_folder_name(from, log->topic_id, "-delete", retired);
    log_close(log);
    int err = fs->rename(fs->arg, from, retired);
    if (err != -ENOTEMPTY && err != -EEXIST)
        return err;
    err = partition_folder_remove(fs, retired); /* left by an earlier log of this name */
    return err != 0 ? err : fs->rename(fs->arg, from, retired);
}

int log_succeed(struct log *next, const struct log *log, const char *dir)
{
    char path[FS_PATH_MAX];
    int err = log->knows_purges ? log_purges_store(next, log->purges.end_offset) : 0;
    if (err == 0)
        err = next->fs->rename(next->fs->arg, next->dir, dir);
    if (err != 0)
        return err;
    free(next->dir);
    next->dir = mem_strdup(dir);
    FOR_EACH (seg, next->segments.items, (ptrdiff_t)next->segments.count)
        segment_folder_renamed(*seg, dir);
    FOR_EACH (deleted, next->deleted.items, (ptrdiff_t)next->deleted.count)
        segment_folder_renamed(deleted->segment, dir);
    log_path(next, LOG_EPOCHS_FILE, path);
    free(next->epochs.path);
    next->epochs.path = mem_strdup(path);
    vec_clear(&next->epochs.entries);
    FOR_EACH (entry, log->epochs.entries.items, (ptrdiff_t)log->epochs.entries.count)
        vec_push(&next->epochs.entries, *entry);
    next->cleaned_offset = log->cleaned_offset;
    next->purges.count = log->purges.count;
    next->uncleanable = log->uncleanable;
    log_configure(next, &log->config);
    /* If the file cannot be written, it is later rebuilt from the batches, without the epochs that
     * have no records. */
    err = epochs_settle(&next->epochs);
    if (err != 0)
        LOG_WARN("could not write leader epochs", "dir=%s error=\"%s\"", dir, strerror(-err));
    return 0;
}

enum error_code log_begin_epoch(struct log *log, int32_t epoch)
{
    if (log->failed)
        return ERR_KAFKA_STORAGE_ERROR;
    /* The folder may be from another cluster, whose epochs were higher. */
    log->epochs_unsure |= epoch < epochs_at(&log->epochs, log_end_offset(log) - 1);
    if (epochs_note(&log->epochs, epoch, log_end_offset(log)))
        log->epochs_behind = true;
    return ERR_NONE;
}

int32_t log_latest_epoch(const struct log *log, int64_t *start_offset)
{
    return epochs_latest(&log->epochs, start_offset);
}

int32_t log_epoch_at(const struct log *log, int64_t offset)
{
    return epochs_at(&log->epochs, offset);
}

void log_epoch_end(const struct log *log, int32_t asked, int32_t *epoch, int64_t *end_offset)
{
    epochs_end(&log->epochs, asked, log_end_offset(log), epoch, end_offset);
}

int64_t log_first_epoch_start(const struct log *log)
{
    return epochs_begin(&log->epochs);
}

enum log_producer_check log_check_producer(struct log *log, const struct batch_header *batch,
                                           int64_t now_ms, enum error_code *err,
                                           int64_t *base_offset, int64_t *append_time_ms)
{
    (void)now_ms;
    if (log->doubted && batch_has_producer(batch)) {
        *err = ERR_KAFKA_STORAGE_ERROR;
        return PRODUCER_REFUSED;
    }
    return producers_check(&log->producers, batch, err, base_offset, append_time_ms);
}

int64_t log_producer_last_offset(const struct log *log, int64_t producer_id)
{
    const struct producer *p = map_find(&log->producers.by_id, MAP_KEY(producer_id));
    return p != nullptr && p->batches_count > 0 ? producer_last_offset(p) : -1;
}

int log_store_snapshot(struct log *log)
{
    int64_t offset = log_end_offset(log);
    char path[FS_PATH_MAX];
    log_snapshot_path(log, offset, path);
    int err = producers_store(&log->producers, log->fs, path);
    struct segment *seg = log->segments.items[log_segment_floor(log, offset - 1)];
    seg->snapshot_crc = err == 0 && seg->end_offset == offset ? log->producers.snapshot_crc : 0;
    if (seg == log_active(log) || seg->summarized)
        summary_store(log, seg);
    if (err != 0)
        return err;
    size_t n = log->snapshots.count;
    if (n == 0 || log->snapshots.items[n - 1] != offset)
        vec_push(&log->snapshots, offset);
    return 0;
}

void log_remove_snapshots(struct log *log, int64_t from, int64_t to)
{
    for (size_t i = 0; i < log->snapshots.count;) {
        int64_t offset = log->snapshots.items[i];
        if (offset < from || offset >= to) {
            i++;
            continue;
        }
        char path[FS_PATH_MAX];
        log_snapshot_path(log, offset, path);
        /* A snapshot that stays does no harm: it is only older. */
        (void)log->fs->remove(log->fs->arg, path);
        vec_remove(&log->snapshots, i);
    }
}

enum error_code log_checkpoint(struct log *log)
{
    if (log->failed)
        return ERR_KAFKA_STORAGE_ERROR;
    if (log->fresh && log_active(log)->size == 0)
        return ERR_NONE; /* there is nothing to store */
    int err = log_leave_journal(log);
    if (err == 0)
        err = segment_store_indexes(log_active(log));
    if (err == 0)
        err = log_store_snapshot(log);
    if (err == 0)
        err = SYNC(CHECKPOINT_INDEXES, segment_sync_indexes(log_active(log)));
    if (err == 0)
        err = SYNC(CHECKPOINT_NAMES, log->fs->sync_dir(log->fs->arg, log->dir));
    return err == 0 ? ERR_NONE : log_disk_error(log, "checkpoint", err);
}

void log_begin_life(struct log *log)
{
    mutex_lock(&log->start_lock);
    log->lives++;
    mutex_unlock(&log->start_lock);
}

int log_store_start(struct log *log, int64_t start_offset, int64_t lives)
{
    const struct fs *fs = log->fs;
    char path[FS_PATH_MAX], temporary[FS_PATH_MAX + 64], text[LOG_NUMBER_SIZE];
    log_path(log, LOG_START_FILE, path);
    /* The folder may have a new log by now, which uses a temporary file of its own. */
    snprintf(temporary, sizeof(temporary), "%s.%p-%" PRId64 ".tmp", path, (void *)log, lives);
    log_print_number(start_offset, text);
    int err = fs_put_text(fs, temporary, text);
    if (err == 0)
        err = SYNC(LOG_START, fs_sync_path(fs, temporary));
    mutex_lock(&log->start_lock);
    bool current = log->lives == lives;
    if (err == 0 && current)
        err = fs->rename(fs->arg, temporary, path);
    mutex_unlock(&log->start_lock);
    if (err != 0 || !current)
        (void)fs->remove(fs->arg, temporary);
    return err == 0 && current ? SYNC(LOG_START_NAME, fs->sync_dir(fs->arg, log->dir)) : err;
}
