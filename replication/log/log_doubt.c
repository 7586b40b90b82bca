/* Signs of damage in an open log: see log_doubt.h. */
#include "replication/log/log_doubt.h"

#include <inttypes.h>

#include "proto/base/logging.h"
#include "replication/log/log_internal.h"

bool log_take_suspicion(struct log *log)
{
    bool suspicion = log->suspicion;
    log->suspicion = false;
    return suspicion;
}

bool log_is_doubted(const struct log *log)
{
    return log->doubted;
}

void log_end_doubt(struct log *log)
{
    log->doubted = false;
}

int log_note_loss(struct log *log)
{
    char path[FS_PATH_MAX];
    log_path(log, LOG_LOSS_FILE, path);
    log->has_loss = true;
    return fs_put_text(log->fs, path, ""); /* without bytes, it also fits on a full disk */
}

bool log_has_loss(const struct log *log)
{
    return log->has_loss;
}

void log_forget_loss(struct log *log)
{
    char path[FS_PATH_MAX];
    if (!log->has_loss)
        return;
    log_path(log, LOG_LOSS_FILE, path);
    log->has_loss = false;
    (void)log->fs->remove(log->fs->arg, path); /* a note that stays only costs a wait */
}

static int put_note(struct log *log, const char *name, bool *exists)
{
    char path[FS_PATH_MAX];
    if (*exists)
        return 0;
    log_path(log, name, path);
    int err = fs_put_text(log->fs, path, "0\n");
    *exists = err == 0;
    atomic_store(&log_active(log)->named, false); /* the next flush syncs the folder */
    log->folder_changes++;
    return err;
}

int log_note_gaps(struct log *log)
{
    return put_note(log, LOG_GAPS_FILE, &log->has_gaps);
}

bool log_has_copied_compacted(const struct log *log)
{
    return log->has_gaps;
}

int log_note_unsure_epochs(struct log *log)
{
    return log->epochs_unsure ? put_note(log, LOG_MIXED_EPOCHS_FILE, &log->has_mixed_epochs) : 0;
}

enum error_code log_refuse_gap(struct log *log, struct slice *records, int64_t end_offset_max)
{
    struct slice batch, rest = *records;
    struct batch_header h, next;
    int64_t expected = log_end_offset(log);
    size_t size = 0;
    if (log_is_compacted(log) || log->has_gaps)
        return ERR_NONE;
    for (;; size += batch.size, expected = h.base_offset + h.last_offset_delta + 1) {
        if (batch_next(&rest, &batch, &h) <= 0 || h.base_offset < expected)
            return ERR_NONE;
        if (h.base_offset > expected)
            break;
    }
    int64_t span = (int64_t)h.last_offset_delta + 1;
    bool fits = batch_header_decode(rest, &next) == 0
                    ? next.base_offset >= h.base_offset && next.base_offset - h.base_offset >= span
                    : size == 0 && h.base_offset <= end_offset_max - MAX(span, (int64_t)0);
    if (fits) {
        LOG_WARN("accepted a gap from the leader, the topic was compacted or has lost records",
                 "dir=%s offset=%" PRId64 " next_offset=%" PRId64, log->dir, expected,
                 h.base_offset);
        return ERR_NONE;
    }
    if (size == 0 && log->refused_gap_end != h.base_offset) {
        log->refused_gap_end = h.base_offset;
        LOG_WARN("refused a gap from the leader",
                 "dir=%s offset=%" PRId64 " next_offset=%" PRId64
                 " next=\"it is accepted if it stays after the leader has checked its log\"",
                 log->dir, expected, h.base_offset);
    }
    records->size = size;
    return size > 0 ? ERR_NONE : ERR_CORRUPT_MESSAGE;
}
