/*
 * Replaces the files of a group by the compacted ones, completely or not at all.
 *
 *   1. write the note COMPACT_SWAP_FILE, durably     before it is there, only the old files count
 *   2. remove the old segments after the first one
 *   3. rename the new files, the log file last
 *   4. sync the folder, remove the note, sync again
 *
 * If anything fails once the note may be on disk, the new files stay. The next opening of the log
 * continues at step 2.
 *
 * Earlier versions removed the new files after a failure. So if there is a note without the new
 * files, the old files are checked before anything is removed.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/cleanup/compact_internal.h"

struct swap {
    const struct fs *fs;
    const char *dir;
    struct compact_note note;
};

/* Removes a file if it belongs to an old segment after the first one. */
static int remove_old(void *arg, const char *name)
{
    const struct swap *swap = arg;
    static const char *const suffixes[] = {".log", ".index", ".timeindex", ".txnindex", ".summary"};
    for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++) {
        int64_t offset;
        if (!log_parse_name(name, suffixes[i], &offset) || offset <= swap->note.base ||
            offset >= swap->note.end)
            continue;
        char path[FS_PATH_MAX];
        snprintf(path, sizeof(path), "%s/%s", swap->dir, name);
        return swap->fs->remove(swap->fs->arg, path);
    }
    return 0;
}

static int put_in_place(const struct swap *swap, const char *suffix)
{
    char from[FS_PATH_MAX + 64], to[FS_PATH_MAX + 48];
    snprintf(to, sizeof(to), "%s/%020" PRId64 "%s", swap->dir, swap->note.base, suffix);
    snprintf(from, sizeof(from), "%s" COMPACT_CLEANED, to);
    int err = swap->fs->rename(swap->fs->arg, from, to);
    return err == -ENOENT ? 0 : err; /* it was renamed before a crash */
}

/* Removes the note, durably. Otherwise later segments with these names would be taken for old
 * ones. */
static int forget_note(const struct swap *swap)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/" COMPACT_SWAP_FILE, swap->dir);
    int err = swap->fs->remove(swap->fs->arg, path);
    return err == 0 ? SYNC(SWAP_NOTE_GONE, swap->fs->sync_dir(swap->fs->arg, swap->dir)) : err;
}

int compact_swap_names(const struct fs *fs, const char *dir, const struct compact_note *note)
{
    const struct swap *swap = &(struct swap){fs, dir, *note};
    char path[FS_PATH_MAX + 48];
    int err = swap->fs->list(swap->fs->arg, swap->dir, remove_old, (void *)swap);
    if (err == 0 && !swap->note.has_txns) {
        snprintf(path, sizeof(path), "%s/%020" PRId64 ".txnindex", swap->dir, swap->note.base);
        err = swap->fs->remove(swap->fs->arg, path);
        if (err == -ENOENT)
            err = 0;
    }
    if (err == 0 && swap->note.has_txns)
        err = put_in_place(swap, ".txnindex");
    if (err == 0)
        err = put_in_place(swap, ".index");
    if (err == 0)
        err = put_in_place(swap, ".timeindex");
    return err == 0 ? put_in_place(swap, ".log") : err;
}

int compact_swap_end(const struct fs *fs, const char *dir)
{
    int err = SYNC(SWAPPED_NAMES, fs->sync_dir(fs->arg, dir));
    return err == 0 ? forget_note(&(struct swap){.fs = fs, .dir = dir}) : err;
}

/* Does steps 2 to 4. Each of them may have been done already. */
static int swap_files(const struct swap *swap)
{
    int err = compact_swap_names(swap->fs, swap->dir, &swap->note);
    return err == 0 ? compact_swap_end(swap->fs, swap->dir) : err;
}

int compact_swap_note(const struct fs *fs, const char *dir, const struct compact_note *note,
                      bool *noted)
{
    char path[FS_PATH_MAX], text[96];
    snprintf(path, sizeof(path), "%s/" COMPACT_SWAP_FILE, dir);
    snprintf(text, sizeof(text), "0\n%" PRId64 " %" PRId64 " %d\n", note->base, note->end,
             note->has_txns);
    int err = fs_write_text(fs, path, text);
    *noted = err == 0 || fs_find_file(fs, path) != -ENOENT;
    return err;
}

/* --- When the log is opened --- */

/* Finds the end offset of a segment's batches. It is the base offset if there is no such file. */
static int segment_end(const struct swap *swap, int64_t base, int64_t *end)
{
    struct segment *seg = segment_new(swap->fs, swap->dir, base);
    struct batch_header h;
    *end = base;
    int err = segment_acquire(seg);
    if (err == 0) {
        int64_t size = swap->fs->size(swap->fs->arg, seg->log.file);
        seg->size = MAX(size, 0);
        err = (int)MIN(size, 0);
        for (int64_t at = 0; err == 0 && (err = segment_header_at(seg, at, &h)) > 0; err = 0) {
            *end = batch_next_offset(&h);
            at += batch_size(&h);
        }
        segment_release(seg);
    }
    segment_unref(seg);
    return err == -ENOENT ? 0 : err;
}

/* Finishes a swap when <base>.log.cleaned does not exist. If the log file was renamed already, the
 * other steps are done. If it is lost, the old segments are kept, provided that all of them are
 * there. */
static int finish_without_new(const struct swap *swap)
{
    char path[FS_PATH_MAX];
    int64_t first_end, end;
    int err = segment_end(swap, swap->note.base, &first_end);
    for (end = first_end; err == 0 && end < swap->note.end;) {
        int64_t base = end;
        err = segment_end(swap, base, &end);
        if (err == 0 && end == base)
            err = -EBADMSG;
    }
    if (err != 0)
        return err;
    /* This offset index may belong to the other log file. Without it, all indexes are rebuilt. */
    snprintf(path, sizeof(path), "%s/%020" PRId64 ".index", swap->dir, swap->note.base);
    err = swap->fs->remove(swap->fs->arg, path);
    if (err != 0 && err != -ENOENT)
        return err;
    return first_end < swap->note.end ? forget_note(swap) : swap_files(swap);
}

int compact_finish_swap(const struct fs *fs, const char *dir)
{
    struct swap swap = {.fs = fs, .dir = dir};
    struct compact_note *note = &swap.note;
    char path[FS_PATH_MAX], *text;
    snprintf(path, sizeof(path), "%s/" COMPACT_SWAP_FILE, dir);
    int err = fs_read_text(fs, path, &text, 256);
    if (err != 0)
        return err == -ENOENT ? 0 : err;
    bool valid = sscanf(text, "0\n%" SCNd64 " %" SCNd64 " %d", &note->base, &note->end,
                        &note->has_txns) == 3 &&
                 note->base >= 0 && note->end > note->base;
    free(text);
    if (!valid) {
        LOG_ERROR("unreadable compaction checkpoint", "file=%s", path);
        return -EBADMSG;
    }
    LOG_INFO("finishing a compaction", "dir=%s base=%" PRId64 " end=%" PRId64, dir, note->base,
             note->end);
    snprintf(path, sizeof(path), "%s/%020" PRId64 ".log" COMPACT_CLEANED, dir, note->base);
    err = fs_find_file(fs, path);
    return err == 0 ? swap_files(&swap) : err == -ENOENT ? finish_without_new(&swap) : err;
}
