/* A log's mark, and its files that rely on the journal. */
#include "replication/log/log_journal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/mutant.h"
#include "replication/log/layout.h"
#include "replication/log/log_internal.h"
#include "replication/log/segments/owed.h"

static_assert(ARRAY_COUNT(((struct log_changes *)0)->of) ==
                  ARRAY_COUNT(((struct log_flush *)0)->segments),
              "a change for each segment");

void log_mark_path(const char *dir, int64_t mark, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%020" PRId64 LOG_MARK_SUFFIX, dir, mark);
}

bool log_parse_mark(const char *name, int64_t *mark)
{
    if (!log_parse_name(name, LOG_LEFT_SUFFIX, mark))
        return log_parse_name(name, LOG_MARK_SUFFIX, mark);
    --*mark;
    return true;
}

static void left_path(const struct log *log, int64_t mark, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%020" PRId64 LOG_LEFT_SUFFIX, log->dir, mark);
}

int64_t log_unflushed_bytes(const struct log *log)
{
    size_t i = log->segments.count - 1;
    int64_t bytes = log->segments.items[i]->size - log->segments.items[i]->flushed_size;
    while (i-- > 0 && log->segments.items[i]->end_offset > log->flushed_end_offset)
        bytes += log->segments.items[i]->size - log->segments.items[i]->flushed_size;
    return bytes;
}

/* The note of a loss needs the sync of the folder, which no layout replaces. */
bool log_may_journal(const struct log *log)
{
    return !log->start_behind && !log->has_loss && !log->leaves_journal && !log->failed;
}

bool log_has_new_files(const struct log *log)
{
    return log->fresh || log->epochs_put > log->epochs_synced ||
           log_first_unsynced(log) + 1 != log->segments.count;
}

bool log_has_mark(const struct log *log)
{
    return log->journal_mark != 0;
}

/* Renames an empty file. If there is none, it is created. */
static int name_anew(const struct fs *fs, const char *from, const char *to)
{
    struct fs_file file;
    int err = from != nullptr ? fs->rename(fs->arg, from, to) : -ENOENT;
    if (err == -ENOENT && (err = fs->open(fs->arg, to, FS_CREATE, &file)) == 0)
        fs->close(fs->arg, file);
    return err;
}

void log_join_journal(struct log *log, int64_t mark)
{
    char left[FS_PATH_MAX], path[FS_PATH_MAX];
    if (log->journal_mark != 0)
        return;
    mark = log->left_mark != 0 ? log->left_mark : mark;
    left_path(log, mark, left);
    log_mark_path(log->dir, mark, path);
    if (name_anew(log->fs, log->left_mark != 0 ? left : nullptr, path) != 0)
        return;
    log->journal_mark = mark;
    log->left_mark = 0;
    log->folder_changes++;
}

/* --- Flushes --- */

/* Notes which files the flush does not sync, and returns the layout's flags. */
static unsigned owe_files(const struct log *log, const struct log_flush *flush)
{
    bool epochs = flush->first || flush->epochs;
    for (int i = 0; i < flush->segments_count; i++)
        if (flush->changes->of[i].is_closed)
            owed_add(flush->segments[i], OWED_INDEXES | OWED_FOLDER);
    owed_add(flush->segments[flush->segments_count - 1],
             OWED_FOLDER | (epochs ? OWED_EPOCHS : 0) | (flush->first ? OWED_METADATA : 0));
    return (flush->first ? LAYOUT_FIRST : 0) | (epochs ? LAYOUT_EPOCHS : 0) |
           (log->has_gaps ? LAYOUT_GAPS : 0) | (log->has_mixed_epochs ? LAYOUT_MIXED_EPOCHS : 0);
}

static int changes_add(struct log *log, struct log_flush *flush)
{
    char path[FS_PATH_MAX];
    struct layout l = {.end_offset = flush->end_offset};
    log_path(log, LOG_METADATA_FILE, path);
    int err = fs_read_text(log->fs, path, &l.metadata, LAYOUT_TEXT_BYTES_MAX);
    if (err != 0)
        return err;
    flush->changes = mem_zalloc(sizeof(*flush->changes));
    flush->changes->count = log->folder_changes;
    for (int i = 0; i < flush->segments_count; i++) {
        struct segment *seg = flush->segments[i];
        int64_t from = seg->end_offset > log->flushed_end_offset ? seg->flushed_size : seg->size;
        flush->changes->of[i] = (struct log_change){from, seg->size, atomic_load(&seg->sealed)};
        if (from == 0)
            vec_push(&l.segments, seg->base_offset);
        if (atomic_load(&seg->sealed))
            log->owed_from = MIN(log->owed_from, seg->base_offset);
        seg->journaled = true;
        l.segment = seg->base_offset;
        l.end_position = seg->size;
    }
    FOR_EACH (entry, log->epochs.entries.items, (ptrdiff_t)log->epochs.entries.count)
        if (entry->start_offset < l.end_offset)
            vec_push(&l.epochs, *entry);
    if (l.epochs.count < log->epochs.entries.count) /* the next flush has to tell the others */
        flush->epochs_put = log->epochs_synced;
    l.flags = owe_files(log, flush);
    layout_encode(&l, &flush->changes->layout);
    layout_deinit(&l);
    return 0;
}

void log_offer_flush(struct log *log, struct log_flush *flush)
{
    struct segment *active = log_active(log);
    if (log->journal_mark == 0 || !log_may_journal(log) ||
        flush->end_offset <= log->flushed_end_offset)
        return;
    if (flush->segments[0] == active && flush->position > 0 && !flush->first && !flush->epochs &&
        log->folder_told == log->folder_changes)
        active->journaled = true;
    else if (changes_add(log, flush) != 0)
        return;
    flush->mark = log->journal_mark;
}

size_t log_owing_segments(struct log *log, struct segment *const **first)
{
    size_t i = log_segment_floor(log, log->owed_from), closed = log->segments.count - 1;
    while (i < closed && !(owed_files(log->segments.items[i]) & OWED_INDEXES))
        i++;
    log->owed_from = i < closed ? log->segments.items[i]->base_offset : INT64_MAX;
    *first = log->segments.items + i;
    return closed - i;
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

/* --- Leaving --- */

/* Segments may be added during the syncs. */
static int sync_journaled(struct log *log)
{
    for (size_t i = 0; i < log->segments.count; i++) {
        struct segment *seg = log->segments.items[i];
        int err = seg->journaled ? SYNC(BEFORE_MARK_GOES, owed_settle(seg)) : 0;
        if (err != 0)
            return err;
        seg->journaled = seg->holds = false;
    }
    return 0;
}

int log_replace_mark(struct log *log, int64_t mark)
{
    char path[FS_PATH_MAX], left[FS_PATH_MAX];
    log_mark_path(log->dir, mark, path);
    left_path(log, mark + 1, left);
    int err = name_anew(log->fs, path, left);
    if (err == 0)
        log->left_mark = MAX(log->left_mark, mark + 1);
    return err == 0 ? SYNC(MARK_GONE, log->fs->sync_dir(log->fs->arg, log->dir)) : err;
}

int log_leave_journal(struct log *log)
{
    if (log->journal_mark == 0)
        return 0;
    log->leaves_journal = true; /* after an error, the mark may be there or not */
    int err = MUTANT(MUTANT_MARK_GOES_UNSYNCED) ? 0 : sync_journaled(log);
    if (err == 0)
        err = log_replace_mark(log, log->journal_mark);
    if (err != 0)
        return err;
    log->journal_mark = 0;
    log->leaves_journal = false;
    return 0;
}

/* A file that stays is removed at the next start. */
void log_forget_journal(struct log *log)
{
    char path[FS_PATH_MAX];
    log_mark_path(log->dir, log->journal_mark, path);
    if (log->journal_mark != 0)
        (void)log->fs->remove(log->fs->arg, path);
    left_path(log, log->left_mark, path);
    if (log->left_mark != 0)
        (void)log->fs->remove(log->fs->arg, path);
    log->journal_mark = log->left_mark = 0;
}

void log_check_journaled(struct log *log)
{
    FOR_EACH (seg, log->segments.items, (ptrdiff_t)log->segments.count) {
        int err = (*seg)->journaled ? file_cache_error((*seg)->files, &(*seg)->log) : 0;
        if (err != 0)
            (void)log_disk_error(log, "fsync", fs_error_final(err));
    }
}
