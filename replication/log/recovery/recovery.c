/*
 * Opens a log. How much of its folder is checked depends on the last stop.
 *
 *   clean stop     sizes, indexes, summaries, and the headers after the last index entries
 *   unclean stop   the same below the recovery point; the segments from there on are read whole:
 *                  every header, checksums from the recovery point on, indexes built anew
 *
 * Only truncations are synced. After an unclean stop, the log counts as flushed up to its recovery
 * point. Its first flush makes the rest durable, including the folder, before any more records
 * count. So a start does not have to wait for the disk for each partition.
 *
 * At or above the recovery point, the log is cut at the first damage (log_cut.h). Below it, the log
 * is cut only if the caller asks for that, because those records were durable and may have been
 * acknowledged.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/cleanup/compact.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_internal.h"
#include "replication/log/log_journal.h"
#include "replication/log/log_purges.h"
#include "replication/log/log_start.h"
#include "replication/log/recovery/hidden_indexes.h"
#include "replication/log/recovery/log_cut.h"
#include "replication/log/recovery/recovery_internal.h"
#include "replication/log/summary.h"

/* Below the recovery point, checksums are checked where that is cheap, and where the producers'
 * last batches are. */
constexpr int SMALL_BATCH_BYTES = 4096;
constexpr int NEWEST_BYTES = 8 << 20;
constexpr int FOLIO_BYTES_MAX = 2 << 20; /* the page cache only drops whole units */

static enum error_code open_error(struct log *log, const char *what, int err)
{
    if (err == -EBADMSG) {
        LOG_ERROR("a batch that is needed to open a log is damaged",
                  "dir=%s next=\"replica stays offline, its data is kept\"", log->dir);
        return ERR_CORRUPT_MESSAGE;
    }
    return err == -ECANCELED ? ERR_OPERATION_NOT_ATTEMPTED : log_disk_error(log, what, err);
}

/* --- The folder --- */

/* The files have all that a journal had for this log. At a start the journal is gone, too. Later it
 * may still have entries with this mark or an earlier one, which a crash must not bring back. A
 * replay can leave two marks. The higher one counts, as it would make the other's entries void. */
static int take_mark(struct log *log, const char *path, int64_t mark)
{
    if (log->config.identified)
        return log->fs->remove(log->fs->arg, path);
    if (file_name_ends_with(path, LOG_MARK_SUFFIX))
        return log_replace_mark(log, mark);
    log->left_mark = MAX(log->left_mark, mark);
    return SYNC(LEFT_MARK, log->fs->sync_dir(log->fs->arg, log->dir));
}

static int take_file(void *arg, const char *name)
{
    struct log *log = arg;
    char path[FS_PATH_MAX];
    int64_t offset;
    log_path(log, name, path);
    if (strcmp(name, LOG_CUTTING_FILE) == 0) {
        log->recovery.was_cutting = true;
        return 0;
    }
    if (file_name_ends_with(name, ".deleted") || file_name_ends_with(name, ".tmp") ||
        file_name_ends_with(name, ".cleaned"))
        return log->fs->remove(log->fs->arg, path);
    if (log_parse_name(name, LOG_MARK_SUFFIX, &offset) ||
        log_parse_name(name, LOG_LEFT_SUFFIX, &offset))
        return take_mark(log, path, offset);
    if (strcmp(name, LOG_PURGES_FILE) == 0)
        return log_purges_load(log);
    /* A start with many logs would spend much of its time on looking for missing files. */
    log->recovery.has_indexes |= file_name_ends_with(name, "index");
    log->recovery.has_checkpoints |=
        strcmp(name, LOG_START_FILE) == 0 || strcmp(name, LOG_TRUNCATION_FILE) == 0;
    log->recovery.has_epochs |= strcmp(name, LOG_EPOCHS_FILE) == 0;
    if (strcmp(name, LOG_MIXED_EPOCHS_FILE) == 0)
        log->has_mixed_epochs = log->epochs_unsure = true;
    log->has_gaps |= strcmp(name, LOG_GAPS_FILE) == 0;
    log->cleaned_noted |= strcmp(name, LOG_CLEANED_FILE) == 0;
    log->has_loss |= strcmp(name, LOG_LOSS_FILE) == 0;
    if (log_parse_name(name, SUMMARY_SUFFIX, &offset)) { /* it is listed after its log file */
        if (log->segments.count == 0 || log_active(log)->base_offset != offset)
            return log->fs->remove(log->fs->arg, path);
        log_active(log)->summarized = true;
    }
    if (log_parse_name(name, ".snapshot", &offset))
        vec_push(&log->snapshots, offset);
    if (!log_parse_name(name, ".log", &offset))
        return 0;
    struct segment *seg = segment_new(log->fs, log->dir, offset);
    vec_push(&log->segments, seg);
    int err = segment_acquire(seg);
    if (err != 0)
        return err;
    int64_t size = log->fs->size(log->fs->arg, seg->log.file);
    segment_release(seg);
    seg->size = MAX(size, 0);
    return size < 0 ? (int)size : 0;
}

/* Creates the folder, or checks to which topic it belongs. An unfinished folder is used if it is
 * empty. Otherwise it is set aside: its batches never counted, and may belong to another topic. */
static enum error_code take_folder(struct log *log, int64_t now_ms)
{
    char id[UUID_TEXT_SIZE], aside[FS_PATH_MAX];
    struct uuid found;
    int64_t made_ms;
    int err = log->fs->make_dir(log->fs->arg, log->dir);
    if (err == 0)
        err = partition_metadata_read(log->fs, log->dir, &found, &made_ms);
    uuid_to_text(log->topic_id, id);
    if (err == 0 && !uuid_is_zero(log->topic_id) && !uuid_equal(found, log->topic_id)) {
        LOG_ERROR("folder belongs to another topic id", "dir=%s expected=%s", log->dir, id);
        return ERR_INCONSISTENT_TOPIC_ID;
    }
    if (err == -ENOENT || err == -EBADMSG) {
        err = partition_folder_has_content(log->fs, log->dir);
        if (err > 0) {
            err = partition_folder_set_aside(log->fs, log->dir, log->topic_id, aside);
            LOG_WARN("setting a half-made folder aside, nothing in it ever counted",
                     "dir=%s kept=%s", log->dir, aside);
        }
        if (err == 0)
            err = log->fs->make_dir(log->fs->arg, log->dir);
        if (err == 0)
            err = partition_metadata_put(log->fs, log->dir, log->topic_id, now_ms);
    }
    return err == 0 ? ERR_NONE : log_disk_error(log, "take folder", err);
}

/* --- Scanning a segment --- */

struct scan {
    struct log *log;
    struct segment *seg;
    int64_t recovery_point; /* INT64_MAX after a clean stop */
    struct segment_bounds bounds;
    bool uncached;
    uint8_t *chunk;
};

/* After a failed sync, Linux keeps the pages that it could not write, and takes them for written.
 * So what is not known to be on disk is read from there. Pages that wait to be written stay. */
static void uncache_rest(struct scan *s, int64_t position)
{
    if (s->uncached || s->seg->end_offset < s->recovery_point || position >= s->bounds.size)
        return;
    position -= position % FOLIO_BYTES_MAX;
    s->log->fs->uncache(s->log->fs->arg, s->seg->log.file, position, 0);
    s->uncached = true;
}

/* A bad checksum below the recovery point does not keep the other batches from being served. */
static int check_batch(struct scan *s, int64_t position, const struct batch_header *h)
{
    struct segment *seg = s->seg;
    bool flushed = batch_last_offset(h) < s->recovery_point;
    int err = segment_check_offsets(seg, position, h, &s->bounds);
    if (err != 0)
        return err;
    bool newest = position >= s->bounds.size - NEWEST_BYTES &&
                  (seg == log_active(s->log) || s->bounds.end_offset_max > s->recovery_point);
    if (flushed && batch_size(h) > SMALL_BATCH_BYTES && !newest) {
        seg->unchecked = true;
        return 0;
    }
    err = segment_check_crc(seg, position, h, s->chunk);
    if (err != -EBADMSG || !flushed)
        return err;
    seg->unchecked = seg->suspect = s->log->doubted = true;
    return 0;
}

static int scan_batches(struct scan *s)
{
    struct segment *seg = s->seg;
    struct batch_header h;
    int err = 0;
    for (int64_t position = 0; err == 0 && (err = log_check_canceled(s->log)) == 0;) {
        uncache_rest(s, position);
        seg->size = s->bounds.size;
        s->bounds.offset = seg->end_offset;
        int found = segment_header_at(seg, position, &h);
        err = found <= 0 ? found : check_batch(s, position, &h);
        seg->size = position;
        if (err != 0 || found == 0)
            break;
        recovery_compare_epoch(s->log, seg, &h);
        if (h.base_offset > seg->end_offset && seg == log_active(s->log) && !s->log->doubted)
            err = log_note_gaps(s->log);
        if (err == 0 || fs_error_passes(err))
            err = segment_note(seg, &h, position, s->log->config.index_interval_bytes);
        if (fs_error_passes(err))
            err = 0; /* the entry stays in memory */
        position = seg->size;
    }
    return err == -EBADMSG ? 0 : err;
}

/* Returns where the segment's last batch ends at the latest, if a gap comes before it. A backup has
 * neither epochs nor LOG_GAPS_FILE, and a folder from Kafka has no recovery point. */
static int64_t end_offset_max(const struct log *log, const struct segment *seg)
{
    size_t next = log_segment_floor(log, seg->base_offset) + 1;
    if (next < log->segments.count)
        return log->segments.items[next]->base_offset;
    if (log->has_gaps || !log->recovery.has_epochs ||
        (log->recovery.was_clean && log->checkpoint_bound == 0))
        return INT64_MAX;
    return MAX(log->checkpoint_bound, log->config.cleaned_offset);
}

/* Reads a segment from its start and builds its indexes. seg->size becomes the size of the valid
 * part. Returns 0 even if a damaged rest follows, or -errno if the disk fails. */
static int rebuild_segment(struct log *log, struct segment *seg, int64_t recovery_point)
{
    struct scan scan = {.log = log,
                        .seg = seg,
                        .recovery_point = recovery_point,
                        .bounds = {.end_offset_max = end_offset_max(log, seg), .size = seg->size}};
    log->recovery.txns_from = MIN(log->recovery.txns_from, seg->base_offset);
    bool forget = log->recovery.has_indexes || seg->size > 0;
    int err = forget ? index_forget(&seg->offsets) : 0;
    if (err == 0 && forget)
        err = index_forget(&seg->times);
    if (err == 0 && forget && seg->size == 0) /* no replay of its batches will empty the file */
        err = txn_index_truncate(&seg->txns, 0);
    vec_clear(&seg->txns.entries);
    seg->txns.count_stored = 0;
    seg->end_offset = seg->base_offset;
    seg->max_timestamp = seg->max_timestamp_offset = seg->first_timestamp = -1;
    seg->bytes_since_index = 0;
    if (err != 0 || seg->size == 0 || (err = segment_acquire(seg)) != 0)
        return err;
    scan.chunk = mem_alloc(SEGMENT_CRC_CHUNK);
    err = scan_batches(&scan);
    free(scan.chunk);
    segment_release(seg);
    seg->inherited = true;
    return err;
}

/* --- Loading and recovering --- */

/* Rebuilds the indexes of a segment. The transaction indexes from this segment on are emptied as
 * well, and are rebuilt together with the producer state. If the process stops before that is
 * finished, some of them lack aborted transactions. So the offset index gets its name only when all
 * of them are complete (hidden_indexes.h). Without it, the next start rebuilds everything again. */
static int reindex_segment(struct log *log, struct segment *seg)
{
    LOG_WARN("rebuilding indexes", "segment=%s", seg->path);
    int err = index_forget(&seg->offsets);
    if (err != 0)
        return err;
    seg->offsets.hidden = true; /* there is no file to rename */
    log->recovery.reindexed = true;
    return rebuild_segment(log, seg, INT64_MAX);
}

/* Loads a segment with its indexes. They are rebuilt from the log if they do not match it. */
static int load_segment(struct log *log, struct segment *seg, bool *damaged)
{
    int64_t file_size = seg->size;
    if (file_size == 0) { /* it may have no index files, or old ones */
        int64_t txns_from = log->recovery.txns_from;
        int err = rebuild_segment(log, seg, INT64_MAX);
        if (seg != log_active(log)) /* nothing would sync the later transaction indexes */
            log->recovery.txns_from = txns_from;
        return err;
    }
    int err = index_load(&seg->offsets, false);
    if (err == 0)
        err = index_load(&seg->times, false);
    if (err == 0 && seg->times.count == 0 && seg->offsets.count > 0)
        err = -EBADMSG;
    if (err == 0)
        err = segment_load_tail(seg);
    if (err == 0)
        err = txn_index_load(&seg->txns, seg->base_offset, seg->end_offset);
    if (err == 0 && seg->summarized)
        err = summary_load(seg);
    if (err == 0)
        err = recovery_compare_epochs(log, seg);
    seg->inherited = seg->size > 0;
    if (err == -ENOENT || err == -EBADMSG) {
        seg->size = file_size;
        err = reindex_segment(log, seg);
    }
    *damaged = err == 0 && seg->size != file_size;
    return err;
}

static enum error_code corrupt(const struct segment *seg, int64_t recovery_point)
{
    LOG_ERROR("log is damaged below its recovery point",
              "segment=%s offset=%" PRId64 " recovery_point=%" PRId64
              " next=\"replica stays offline, its data is kept\"",
              seg->path, seg->end_offset, recovery_point);
    return ERR_CORRUPT_MESSAGE;
}

/* Cuts off what is damaged in segment i, and the segments after it. */
static enum error_code cut_behind(struct log *log, size_t i)
{
    const struct segment *seg = log->segments.items[i];
    struct log_place at = {seg->base_offset, seg->size, seg->end_offset, -1};
    while (log->segments.count > i + 1)
        segment_unref(log->segments.items[--log->segments.count]);
    int err = log_cut_files(log, &at);
    return err == 0 ? ERR_NONE : log_disk_error(log, "cut torn tail", err);
}

static struct survey survey_of(const struct log *log)
{
    return (struct survey){.fs = log->fs, .dir = log->dir, .config = &log->config};
}

/* Returns the first segment to read again. If the recovery point is the first offset of a segment,
 * the segment before may have been sealed since then. Its indexes may then not be on disk, so it is
 * included. */
static size_t recover_from(const struct log *log, int64_t recovery_point)
{
    return log_segment_floor(log, recovery_point - 1);
}

static enum error_code recover_segment(struct log *log, size_t i, bool clean,
                                       int64_t recovery_point)
{
    struct segment *seg = log->segments.items[i];
    int64_t file_size = seg->size;
    bool scan = !clean && i >= recover_from(log, recovery_point);
    bool damaged = false;
    int err = log_check_canceled(log);
    if (err == 0)
        err = scan ? rebuild_segment(log, seg, recovery_point) : load_segment(log, seg, &damaged);
    if (err != 0)
        return open_error(log, "recover segment", err);
    damaged = damaged || seg->size != file_size;

    int64_t next =
        i + 1 < log->segments.count ? log->segments.items[i + 1]->base_offset : seg->end_offset;
    struct survey survey = survey_of(log);
    int whole = next == seg->end_offset ? 1 : survey_gap_is_whole(&survey, seg->end_offset, next);
    if (whole < 0)
        return open_error(log, "recover segment", whole);
    if (!damaged && whole)
        return ERR_NONE;
    if (!scan || seg->end_offset < recovery_point || next < seg->end_offset)
        return corrupt(seg, recovery_point);
    return cut_behind(log, i);
}

/* Marks the files as written, so that the first flush syncs them. The earlier process may not have
 * synced what it wrote. Without bytes there is nothing to sync, and the file can be closed at
 * once. */
static int take_over(struct log *log, int64_t recovery_point)
{
    int err = 0;
    for (size_t i = recover_from(log, recovery_point); err == 0 && i < log->segments.count; i++) {
        struct segment *seg = log->segments.items[i];
        if (seg->size == 0)
            continue;
        err = segment_acquire(seg);
        if (err != 0)
            return err;
        file_cache_wrote(seg->files, &seg->log);
        segment_release(seg);
    }
    return err;
}

static enum error_code recover_segments(struct log *log, bool clean, int64_t recovery_point,
                                        int64_t now_ms)
{
    for (size_t i = 0; i < log->segments.count; i++) {
        enum error_code err = recover_segment(log, i, clean, recovery_point);
        if (err != ERR_NONE)
            return err;
        struct segment *seg = log->segments.items[i];
        seg->created_ms = now_ms;
        atomic_store(&seg->sealed, i + 1 < log->segments.count);
        atomic_store(&seg->indexed, i < recover_from(log, recovery_point));
        atomic_store(&seg->named, true);
    }
    if (log->segments.count > 0) {
        atomic_store(&log_active(log)->sealed, false);
        atomic_store(&log_active(log)->indexed, false);
    }
    return ERR_NONE;
}

/* --- State that is built from the log --- */

static int recover_producers(struct log *log, int64_t now_ms)
{
    /* First make sure that the damaged indexes are removed from the disk: see reindex_segment(). */
    int err = log->recovery.reindexed
                  ? SYNC(DAMAGED_INDEXES_GONE, log->fs->sync_dir(log->fs->arg, log->dir))
                  : 0;
    if (err == 0)
        err = log_rebuild_producers(log, log->recovery.txns_from, now_ms);
    size_t first = log_segment_floor(log, log->recovery.txns_from), end = log->segments.count;
    if (err == 0)
        err = hidden_indexes_store(log, first, end);
    return err == 0 && log->recovery.reindexed ? hidden_indexes_show(log, first, end) : err;
}

/* Notes how far the log is on disk, as far as that is known, and what else the first flush has to
 * do. */
static void note_flushed(struct log *log, bool clean, int64_t recovery_point)
{
    struct segment *active = log_active(log);
    int64_t end = log_end_offset(log), first = log->segments.items[0]->base_offset;
    bool empty = log->segments.count == 1 && active->base_offset == 0 && active->size == 0;
    log->fresh = recovery_point == 0 && !log->truncation_noted && (empty || !clean);
    log->epochs.deferred = log->fresh && empty;
    if (log->fresh || !clean) /* its name, and the removal of other files, may not be durable yet */
        atomic_store(&active->named, false);
    active->flushed_size = clean || recovery_point >= end ? active->size : 0;
    log->flushed_end_offset = clean ? end : MAX(MIN(recovery_point, end), first);
    /* The epochs of the other records may not be on disk either. */
    log->epochs_put = log->recovery.has_epochs && !log->fresh && log->flushed_end_offset < end;
}

/* Whether records are missing that were on disk, whatever the last stop was. There is one
 * exception: after a truncation into a gap that compaction left, the log may end a little below the
 * truncation. */
static bool lost_its_end(const struct log *log, int64_t recovery_point, int64_t end)
{
    bool cut = log->truncation_noted && recovery_point <= log->config.cleaned_offset;
    if (end >= recovery_point || cut || MUTANT(MUTANT_LOST_END_LEADS))
        return false;
    LOG_ERROR("log ends below its recovery point",
              "dir=%s end=%" PRId64 " recovery_point=%" PRId64
              " next=\"replica stays offline, its data is kept\"",
              log->dir, end, recovery_point);
    return true;
}

/* Makes durable what an earlier process has taken from the folder, or this one from the snapshots.
 * It must not come back beside newer records. */
static int end_cutting(struct log *log)
{
    int err = SYNC(CUTTING_SEGMENT, log_sync_segment(log_active(log)));
    if (err == 0)
        err = SYNC(CUTTING_NAMES, log->fs->sync_dir(log->fs->arg, log->dir));
    if (err == 0)
        log_cutting_end(log);
    return err;
}

static enum error_code finish_open(struct log *log, bool clean, int64_t recovery_point,
                                   int64_t now_ms)
{
    int64_t first, start = log->start_offset;
    if (lost_its_end(log, recovery_point, log->segments.count > 0 ? log_end_offset(log) : start))
        return ERR_CORRUPT_MESSAGE;
    int err = log->segments.count == 0 ? log_add_segment(log, start, now_ms) : 0;
    if (err != 0)
        return log_disk_error(log, "open", err);
    first = log->segments.items[0]->base_offset;
    log->start_offset = MIN(MAX(first, start), log_end_offset(log));
    log->start_lowered = start > log->start_offset;
    note_flushed(log, clean, recovery_point);
    err = clean ? 0 : take_over(log, recovery_point);
    if (err == 0)
        err = recovery_settle_epochs(log);
    epochs_truncate_start(&log->epochs, log->start_offset);
    size_t snapshots = log->snapshots.count;
    bool cuts = snapshots > 0 && log->snapshots.items[snapshots - 1] > log_end_offset(log);
    if (err == 0)
        err = recover_producers(log, now_ms);
    if (err == 0 && (cuts || log->recovery.was_cutting))
        err = end_cutting(log);
    if (err != 0)
        return open_error(log, "recover", err);
    log->checkpoint_bound = MAX(log->flushed_end_offset, recovery_point);
    return ERR_NONE;
}

/* Cuts the folder to its whole beginning. The note of the truncation tells later starts that the
 * checkpoint's recovery point is too high. */
static int salvage(struct log *log, bool swap_failed, int64_t recovery_point)
{
    char path[FS_PATH_MAX];
    struct survey survey = survey_of(log);
    struct surveyed found;
    int64_t noted;
    survey.checksums = true;
    int err = survey_run(&survey, &found);
    if (err == 0 && found.end.segment >= 0 && (found.damaged || swap_failed))
        err = log_cut_files(log, &found.end);
    log_path(log, COMPACT_SWAP_FILE, path);
    if (err == 0 && swap_failed)
        err = log->fs->remove(log->fs->arg, path);
    if (err == 0)
        err = log_read_number(log->fs, log->dir, LOG_TRUNCATION_FILE, INT64_MAX, &noted);
    if (err == 0 && found.end.end_offset < MIN(recovery_point, noted))
        err = log_write_number(log->fs, log->dir, LOG_TRUNCATION_FILE, found.end.end_offset);
    return err;
}

/* Reads the small files. *truncated_to is INT64_MAX if no truncation is noted. */
static int load_checkpoints(struct log *log, int64_t *truncated_to)
{
    int64_t start = -1;
    *truncated_to = INT64_MAX;
    int err = log->recovery.has_checkpoints
                  ? log_read_number(log->fs, log->dir, LOG_TRUNCATION_FILE, INT64_MAX, truncated_to)
                  : 0;
    if (err == 0 && log->recovery.has_checkpoints)
        err = log_read_number(log->fs, log->dir, LOG_START_FILE, -1, &start);
    log->recovery.has_start = start >= 0;
    log->start_offset = MAX(start, 0);
    log->truncation_noted = *truncated_to != INT64_MAX;
    return err != 0 ? err : recovery_load_epochs(log);
}

/* *again: the files were cut, and have to be opened again. */
static enum error_code open_folder(struct log *log, bool clean, int64_t recovery_point,
                                   int64_t now_ms, bool *again)
{
    int64_t truncated_to;
    enum error_code code = log->config.identified ? ERR_NONE : take_folder(log, now_ms);
    if (code != ERR_NONE)
        return code;
    int err = compact_finish_swap(log->fs, log->dir);
    if (log->config.salvage && (err == 0 || err == -EBADMSG))
        err = salvage(log, err != 0, recovery_point);
    if (err == -EBADMSG) {
        LOG_ERROR("a compaction cannot be finished, segments are missing",
                  "dir=%s next=\"replica stays offline, its data is kept\"", log->dir);
        return ERR_CORRUPT_MESSAGE;
    }
    if (err == 0)
        err = log->fs->list(log->fs->arg, log->dir, take_file, log);
    if (err == 0)
        err = load_checkpoints(log, &truncated_to);
    if (err != 0)
        return open_error(log, "open", err);
    int64_t scan_from = log->checkpoint_bound = MIN(recovery_point, truncated_to);
    code = recover_segments(log, clean, scan_from, now_ms);
    err = code == ERR_NONE ? recovery_judge_epochs(log, clean ? INT64_MAX : scan_from) : 0;
    *again = err > 0;
    if (err != 0)
        return *again ? ERR_NONE : open_error(log, "check epochs", err);
    if (code == ERR_NONE)
        code = finish_open(log, clean, scan_from, now_ms);
    /* Only at a start is `recovery_point` surely that of the checkpoint on disk. */
    bool is_unknown = log->truncation_noted && !log->config.identified;
    log->checkpoint_bound = is_unknown ? INT64_MAX : MAX(log->checkpoint_bound, recovery_point);
    return code;
}

enum error_code log_open(const char *dir, const struct fs *fs, const struct log_config *config,
                         struct uuid topic_id, bool clean, int64_t recovery_point, int64_t now_ms,
                         struct log **out)
{
    char path[FS_PATH_MAX];
    *out = nullptr;
    struct log *log = mem_zalloc(sizeof(*log));
    log->fs = fs;
    log->dir = mem_strdup(dir);
    log->topic_id = topic_id;
    log->config = *config;
    log->recovery.txns_from = log->recovery.epochs_doubted = INT64_MAX;
    mutex_init_brief(&log->start_lock);
    log_path(log, LOG_EPOCHS_FILE, path);
    epochs_init(&log->epochs, fs, path);
    bool again = false;
    log->recovery.was_clean = clean && !config->salvage;
    enum error_code err = open_folder(log, log->recovery.was_clean, recovery_point, now_ms, &again);
    if (again) { /* each time with a shorter log */
        log_close(log);
        return log_open(dir, fs, config, topic_id, clean, recovery_point, now_ms, out);
    }
    log->config.canceled = nullptr;
    log->config.identified = log->config.salvage = false;
    if (err == ERR_KAFKA_STORAGE_ERROR && !log->failed && fs_is_short(log->refused))
        err = ERR_REPLICA_NOT_AVAILABLE;
    if (err == ERR_NONE)
        *out = log;
    else
        log_close(log);
    return err;
}
