/*
 * Compares the leader epochs with the batches when a log is opened, and builds them again if their
 * file is lost or wrong. A wrong epoch would make this replica or its followers cut committed
 * records. survey.h says who is believed.
 */
#include <errno.h>
#include <inttypes.h>

#include "proto/base/logging.h"
#include "replication/log/recovery/log_cut.h"
#include "replication/log/recovery/recovery_internal.h"
#include "replication/log/summary.h"

int recovery_load_epochs(struct log *log)
{
    int err = log->recovery.has_epochs ? epochs_load(&log->epochs) : -ENOENT;
    log->recovery.has_epochs = err == 0;
    log->recovery.epochs_from = log->recovery.has_epochs ? INT64_MAX : 0;
    return err == -ENOENT || err == -EBADMSG ? 0 : err;
}

void recovery_compare_epoch(struct log *log, struct segment *seg, const struct batch_header *h)
{
    if (log->recovery.has_epochs && !log->epochs_unsure &&
        epochs_contradict(&log->epochs, log->start_offset, h))
        log->recovery.epochs_doubted = MIN(log->recovery.epochs_doubted, seg->base_offset);
}

static int compare_at(struct log *log, struct segment *seg, int64_t offset)
{
    struct batch_header h;
    int64_t position;
    int found = segment_find(seg, offset, &position, &h);
    if (found > 0)
        recovery_compare_epoch(log, seg, &h);
    return found == -EBADMSG ? 0 : MIN(found, 0); /* the segment is a suspect then */
}

int recovery_compare_epochs(struct log *log, struct segment *seg)
{
    if (!log->recovery.has_epochs || log->epochs_unsure || seg->end_offset <= log->start_offset ||
        seg->epochs_crc == summary_epochs_crc(log, seg))
        return 0;
    int64_t from = MAX(seg->base_offset, log->start_offset);
    int err = compare_at(log, seg, from);
    FOR_EACH (entry, log->epochs.entries.items, (ptrdiff_t)log->epochs.entries.count) {
        if (err != 0 || entry->start_offset <= from || entry->start_offset >= seg->end_offset)
            continue;
        err = compare_at(log, seg, entry->start_offset - 1);
        if (err == 0)
            err = compare_at(log, seg, entry->start_offset);
    }
    if (err == 0)
        err = compare_at(log, seg, seg->end_offset - 1);
    /* The file has changed since the summary was written, so the batch is right. */
    if (log->recovery.epochs_doubted == seg->base_offset && seg->epochs_crc != 0 &&
        from == seg->base_offset)
        log->recovery.epochs_from = MIN(log->recovery.epochs_from, from);
    return err;
}

int recovery_judge_epochs(struct log *log, int64_t cut_from)
{
    struct survey survey = {.fs = log->fs,
                            .dir = log->dir,
                            .config = &log->config,
                            .from = log->recovery.epochs_doubted};
    struct surveyed found;
    if (log->recovery.epochs_doubted >= log->recovery.epochs_from)
        return 0;
    int err = survey_run(&survey, &found);
    if (err != 0)
        return err;
    log->recovery.epochs_from = MIN(log->recovery.epochs_from, found.epochs_from);
    log->epochs_unsure = found.epochs == SURVEY_EPOCHS_UNSURE;
    if (found.epochs != SURVEY_EPOCHS_BATCH_WRONG && found.epochs != SURVEY_EPOCHS_ONE_WRONG)
        return 0;
    if (found.end.end_offset < cut_from && found.epochs == SURVEY_EPOCHS_ONE_WRONG)
        return -EBADMSG;
    if (found.end.end_offset < cut_from) {
        log->segments.items[log_segment_floor(log, found.end.segment)]->suspect = true;
        return 0;
    }
    err = log_cut_files(log, &found.end);
    return err != 0 ? err : 1;
}

struct replay {
    struct log *log;
    int64_t end_before; /* end offset of the batch before */
};

/* An epoch begins at the end of the batch before, because the records between may have been removed
 * by compaction. */
static int replay_epoch(void *arg, const struct log_found *found)
{
    struct replay *replay = arg;
    struct log *log = replay->log;
    int32_t latest = epochs_latest(&log->epochs, nullptr);
    if (found->header.leader_epoch > latest)
        (void)epochs_note(&log->epochs, found->header.leader_epoch, replay->end_before);
    log->epochs_unsure |= found->header.leader_epoch < latest;
    replay->end_before = batch_next_offset(&found->header);
    return log_check_canceled(log);
}

static void keep_below(struct epochs *e, int64_t offset)
{
    while (e->entries.count > 0 && e->entries.items[e->entries.count - 1].start_offset >= offset)
        e->entries.count--;
}

int recovery_settle_epochs(struct log *log)
{
    size_t count = log->epochs.entries.count;
    bool wrong = log->recovery.epochs_from != INT64_MAX;
    if (wrong && log_size_bytes(log) > 0) {
        struct replay replay = {log, MAX(log->recovery.epochs_from, log->start_offset)};
        LOG_WARN("rebuilding leader epochs", "dir=%s offset=%" PRId64, log->dir, replay.end_before);
        keep_below(&log->epochs, replay.end_before > log->start_offset ? replay.end_before : 0);
        int err = log_each_header(log, replay.end_before, replay_epoch, &replay);
        if (err != 0)
            return err;
    }
    /* An epoch that starts at the end has no records yet, and stays. */
    keep_below(&log->epochs, log_end_offset(log) + 1);
    bool changed = wrong || count != log->epochs.entries.count;
    int err = log_note_unsure_epochs(log);
    if (err == 0 && changed && !log->epochs.deferred)
        err = epochs_store(&log->epochs);
    /* A full disk must not stop the start. The file is written with the next record. */
    log->epochs_behind = err != 0;
    if (!fs_error_passes(err))
        return err;
    /* The first flush of a fresh log syncs that file. An empty one needs no room, and counts as a
     * missing one. */
    bool is_missed = log->fresh && !log->epochs.deferred && !log->recovery.has_epochs;
    return is_missed ? fs_put_text(log->fs, log->epochs.path, "") : 0;
}
