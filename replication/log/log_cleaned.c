/*
 * The offset below which a log was compacted. The log folder's checkpoint has it, but is written
 * only every few seconds. Records that arrive after a cut are not compacted, though that checkpoint
 * may say so. Compaction would then purge their tombstones, and keep the values that they delete.
 * So the lower offset is in LOG_CLEANED_FILE before the log grows, until the checkpoint has it.
 */
#include <errno.h>

#include "replication/log/log_internal.h"
#include "replication/log/log_start.h"

int64_t log_cleaned_offset(const struct log *log)
{
    return log->cleaned_offset;
}

int64_t log_stored_cleaned_offset(const struct log *log)
{
    return MAX(log->cleaned_offset, log->cleaned_before);
}

bool log_is_compacted(const struct log *log)
{
    return log->config.compact_enabled || log->cleaned_offset > 0;
}

void log_lower_cleaned(struct log *log, int64_t offset)
{
    if (offset >= log->cleaned_offset)
        return;
    log->cleaned_before = log_stored_cleaned_offset(log);
    log->cleaned_offset = offset;
    log->truncation_told = false;
}

int log_restore_cleaned(struct log *log, int64_t checkpointed)
{
    int64_t noted = INT64_MAX;
    int err = log->cleaned_noted
                  ? log_read_number(log->fs, log->dir, LOG_CLEANED_FILE, INT64_MAX, &noted)
                  : 0;
    log->cleaned_offset = MIN(checkpointed, noted);
    log_lower_cleaned(log, log_end_offset(log));
    return err;
}

int log_store_cleaned(struct log *log)
{
    if (log->cleaned_before == 0)
        return 0;
    log->cleaned_noted = true; /* a write that fails may leave the file, too */
    int err = log_write_number(log->fs, log->dir, LOG_CLEANED_FILE, log->cleaned_offset);
    if (err == 0)
        log->cleaned_before = 0;
    return err;
}

void log_cleaned_checkpointed(struct log *log)
{
    char path[FS_PATH_MAX];
    log->cleaned_before = 0;
    if (!log->cleaned_noted)
        return;
    log_path(log, LOG_CLEANED_FILE, path);
    int err = log->fs->remove(log->fs->arg, path);
    log->cleaned_noted = err != 0 && err != -ENOENT;
}
