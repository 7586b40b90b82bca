/* Counts bytes and partitions, and shows them. */
#include "broker/features/backup/tally.h"

#include "proto/text/progress.h"

struct tally tally_of(const struct backup_file *file)
{
    struct tally t = {.file = file};
    FOR_EACH (log, file->logs.items, file->logs.count)
        t.bytes_total += log->copied ? log->bytes : 0;
    return t;
}

static void show(const struct tally *t)
{
    int64_t index = t->log - t->file->logs.items, count = (int64_t)t->file->logs.count;
    progress_show(t->bytes_total > 0 ? t->bytes : index,
                  t->bytes_total > 0 ? t->bytes_total : count,
                  "partition %lld of %lld, %.1f MB read: %s-%d", (long long)index + 1,
                  (long long)count, (double)t->bytes / 1e6, t->log->topic, t->log->partition);
}

void tally_begin(struct tally *t, const struct backup_log *log)
{
    t->log = log;
    show(t);
}

void tally_batch(void *tally, const struct batch_header *h)
{
    struct tally *t = tally;
    t->bytes += batch_size(h);
    show(t);
}
