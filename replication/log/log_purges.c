/* How far tombstones and markers were removed from a log. */
#include "replication/log/log_purges.h"

#include "proto/base/mutant.h"
#include "replication/log/log_internal.h"
#include "replication/log/log_start.h"

struct log_purges log_purges(const struct log *log)
{
    return log->knows_purges ? log->purges : (struct log_purges){.end_offset = log->cleaned_offset};
}

int log_purges_load(struct log *log)
{
    int err = log_read_number(log->fs, log->dir, LOG_PURGES_FILE, -1, &log->purges.end_offset);
    log->knows_purges = err == 0 && log->purges.end_offset >= 0;
    return err;
}

int log_purges_store(struct log *log, int64_t end_offset)
{
    if (log->knows_purges && log->purges.end_offset == end_offset)
        return 0;
    int err = log_write_number(log->fs, log->dir, LOG_PURGES_FILE, end_offset);
    if (err == 0) {
        log->knows_purges = true;
        log->purges.end_offset = end_offset;
    }
    return err;
}

int log_purges_copy(struct log *copy, const struct log *log)
{
    return log->knows_purges ? log_purges_store(copy, log->purges.end_offset) : 0;
}

int log_purges_note(struct log *log, int64_t end_offset)
{
    return log_purges_store(log, MAX(log_purges(log).end_offset, end_offset));
}

void log_purges_count(struct log *log, int64_t end_offset)
{
    if (end_offset > 0 && !MUTANT(MUTANT_PURGES_NOT_COUNTED))
        log->purges.count = log->purges.count % INT32_MAX + 1;
}
