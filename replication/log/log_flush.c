/*
 * Group commit. log_flush_begin() chooses what to sync, with the lock. log_flush_sync() syncs it
 * without the lock, while appends go on. log_flush_end() raises the flushed end offset, with the
 * lock.
 *
 * Bytes that are appended after log_flush_begin() belong to the next flush, and so do segments that
 * are closed after it. A truncation syncs everything that it leaves. A flush that began before the
 * truncation has no effect.
 *
 * Entries in the journal may take the place of log_flush_sync() (log_journal.h).
 *
 * The same flush stores a raised log start. If that is not possible now, the flushed records count
 * all the same.
 */
#include <errno.h>
#include <stdlib.h>

#include "proto/base/mutant.h"
#include "replication/log/log_internal.h"
#include "replication/log/log_journal.h"
#include "replication/log/segments/owed.h"

void log_flush_drop(struct log_flush *flush)
{
    for (int i = 0; i < flush->segments_count; i++)
        segment_unpin(flush->segments[i]);
    flush->segments_count = 0;
    if (flush->changes == nullptr)
        return;
    buffer_deinit(&flush->changes->layout);
    free(flush->changes);
    flush->changes = nullptr;
}

bool log_flush_is_due(const struct log *log, int64_t waited_ms)
{
    int64_t messages = log_end_offset(log) - log->flushed_end_offset;
    return messages > 0 &&
           (messages >= log->config.flush_messages || waited_ms >= log->config.flush_ms ||
            log->flushed_end_offset < log_active(log)->base_offset);
}

/* If all records of a segment were on disk when
 * it was sealed, its indexes must still be synced. If an entry of the transaction index were lost,
 * consumers would see aborted records. */
size_t log_first_unsynced(const struct log *log)
{
    size_t i = log_segment_floor(log, log->flushed_end_offset);
    while (i > 0 && !atomic_load(&log->segments.items[i - 1]->indexed))
        i--;
    return i;
}

bool log_flush_begin(struct log *log, struct log_flush *flush)
{
    *flush =
        (struct log_flush){.end_offset = log->flushed_end_offset, .truncations = log->truncations};
    if (log->failed)
        return false;
    for (size_t i = log_first_unsynced(log);
         i < log->segments.count && flush->segments_count < (int)ARRAY_COUNT(flush->segments);
         i++) {
        struct segment *seg = log->segments.items[i];
        bool settled = !atomic_load(&seg->sealed) || atomic_load(&seg->indexed);
        if (seg->end_offset <= log->flushed_end_offset && settled)
            continue;
        int err = segment_keep_open(seg);
        if (err != 0) {
            (void)log_disk_error(log, "open for flush", err);
            log_flush_drop(flush);
            return false;
        }
        if (seg->size == 0) /* no write has marked it, but its file must outlast a power cut */
            file_cache_wrote(seg->files, &seg->log);
        segment_ref(seg);
        flush->segments[flush->segments_count++] = seg;
        flush->end_offset = MAX(flush->end_offset, seg->end_offset);
        flush->position = seg->flushed_size;
        flush->end_position = seg->size;
    }
    flush->first = log->fresh;
    flush->epochs_put = log->epochs_put;
    flush->epochs = log->epochs_put > log->epochs_synced;
    flush->start = log->start_behind;
    flush->start_offset = log->start_offset;
    flush->lives = log->lives;
    return flush->segments_count > 0 || flush->start;
}

int log_settle(struct log *log)
{
    if (!log->fresh)
        return 0;
    int err = log->epochs.deferred ? epochs_settle(&log->epochs) : 0;
    if (err == 0)
        err = SYNC(SETTLED_FOLDER, log_sync_folder(log));
    if (err == 0)
        err = SYNC(SETTLED_NAMES, log->fs->sync_dir(log->fs->arg, log->dir));
    log->fresh = err != 0;
    return err;
}

void log_note_flushed(struct log *log, int64_t offset)
{
    log->flushed_end_offset = offset;
    log->checkpoint_bound = MAX(log->checkpoint_bound, offset);
}

/* Removes the note about a truncation, if the checkpoint is true without it. It must not stay:
 * below the checkpoint, but above the note, a start could not tell lost records from a torn end. */
static void forget_truncation(struct log *log)
{
    if (!log->truncation_noted || log->flushed_end_offset < log->checkpoint_bound)
        return;
    char path[FS_PATH_MAX];
    log_path(log, LOG_TRUNCATION_FILE, path);
    if (log->fs->remove(log->fs->arg, path) == 0)
        log->truncation_noted = false;
}

int64_t log_tell_recovery_point(struct log *log)
{
    (void)!held_write(log_active(log)); /* a backup compares the files with the checkpoint */
    log->truncation_told = true;
    /* A start trusts the indexes of the segments before the one that ends at or after it. */
    struct segment *const *owing;
    bool owes = log_owing_segments(log, &owing) > 0;
    return MIN(log->flushed_end_offset, owes ? owing[0]->end_offset : log_end_offset(log));
}

void log_recovery_point_stored(struct log *log)
{
    if (!log->truncation_told || log->failed)
        return;
    log->checkpoint_bound = log->flushed_end_offset;
    forget_truncation(log);
    log_cleaned_checkpointed(log);
}

static enum error_code end_start(struct log *log, const struct log_flush *flush)
{
    if (!flush->start || flush->lives != log->lives)
        return ERR_NONE;
    if (flush->start_error != 0)
        return log_disk_error(log, "store log start", flush->start_error);
    log->start_stored = flush->start_offset;
    log->start_behind = log->start_offset != flush->start_offset;
    return ERR_NONE;
}

/* What the journal has needs no other flush. And what a flush has synced is not owed, although the
 * journal may have been offered it before. */
static void end_files(struct log *log, const struct log_flush *flush)
{
    for (int i = 0; i < flush->segments_count; i++) {
        struct segment *seg = flush->segments[i];
        if (flush->mark != 0 && flush->changes->of[i].is_closed)
            atomic_store(&seg->indexed, true);
        else if (flush->mark == 0 && atomic_load(&seg->indexed))
            owed_forget(seg, OWED_INDEXES);
    }
    if (flush->mark != 0)
        log->folder_told = flush->changes->count;
}

enum error_code log_flush_end(struct log *log, struct log_flush *flush, int sync_error)
{
    bool cut = flush->truncations != log->truncations;
    /* The sync may have marked a segment as indexed after the truncation changed its indexes. */
    for (int i = 0; cut && i < flush->segments_count; i++)
        atomic_store(&((struct segment *)flush->segments[i])->indexed, false);
    if (!cut && sync_error == 0 && (flush->mark == 0 || flush->changes != nullptr))
        end_files(log, flush);
    if (!cut && sync_error == 0 && flush->segments_count > 0)
        ((struct segment *)flush->segments[flush->segments_count - 1])->flushed_size =
            flush->end_position;
    log_flush_drop(flush);
    /* The file could not be opened for the sync. Nothing was lost. */
    if (fs_is_short(sync_error))
        return log_disk_error(log, "open for flush", sync_error);
    /* The kernel may have dropped the unwritten pages. A second fsync would succeed and prove
     * nothing. */
    if (sync_error != 0 && !MUTANT(MUTANT_SYNC_ERROR_IGNORED))
        (void)log_disk_error(log, "fsync", fs_error_final(sync_error));
    if (log->failed)
        return ERR_KAFKA_STORAGE_ERROR;
    log->fresh = log->fresh && !flush->first;
    log->epochs_synced = flush->epochs_put;
    if (!cut && flush->end_offset > log->flushed_end_offset) {
        log_note_flushed(log, flush->end_offset);
        /* A checkpoint from before a truncation also vouches for the indexes below it. */
        struct segment *const *owing;
        if (log->truncation_noted && log_owing_segments(log, &owing) == 0)
            forget_truncation(log);
    }
    return end_start(log, flush);
}
