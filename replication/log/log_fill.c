/*
 * Zeros ahead of a busy log's end.
 *
 * To sync a file that has grown, the file system must also store its size and its new blocks. That
 * is half of the time of a small flush. So a log with many small flushes grows in large steps, by
 * zeros that later records replace. For large flushes it does not pay to write everything twice.
 *
 * After a crash the zeros are cut off like any torn end. Anywhere else a start would take them for
 * damage. So they are gone from the disk before a later segment counts, and before a clean stop.
 */
#include "replication/log/log_internal.h"

#define BUSY_MS           4000 /* a busy log has config.fill_after_flushes flushes in this time */
#define SMALL_FLUSH_BYTES (40 << 10)
#define FILL_BYTES_MAX    (1 << 20)

/* With a larger buffer, the page cache would use larger units, which slow down small writes. */
static const uint8_t ZEROS[16 << 10];

/* Decides how far to fill: by as many bytes as the last flushes had in total. */
static void count_write(struct log_fill *f, int32_t after_flushes, int64_t size, int64_t now_ms)
{
    f->written_bytes += size;
    bool slow = now_ms - f->since_ms > BUSY_MS;
    if (f->flushes < after_flushes && !slow)
        return;
    bool pays = !slow && f->written_bytes <= f->flushes * SMALL_FLUSH_BYTES;
    *f = (struct log_fill){.since_ms = now_ms,
                           .ahead_bytes = pays ? MIN(f->written_bytes, FILL_BYTES_MAX) : 0};
}

void log_fill(struct log *log, int64_t written_bytes, int64_t now_ms)
{
    struct segment *seg = log_active(log);
    if (log->config.fill_after_flushes == 0)
        return;
    count_write(&log->fill, log->config.fill_after_flushes, written_bytes, now_ms);
    int64_t at = seg->size + written_bytes;
    int64_t end = MIN(at + log->fill.ahead_bytes, (int64_t)log->config.segment_bytes);
    if (at <= seg->filled_size || end <= at || segment_acquire(seg) != 0)
        return;
    seg->filled_size = end;
    for (int64_t size; at < end; at += size) {
        size = MIN(end - at, (int64_t)sizeof(ZEROS) - at % (int64_t)sizeof(ZEROS));
        if (fs_write_at(seg->fs, seg->log.file, ZEROS, (size_t)size, at) != 0)
            break; /* the records are written all the same */
    }
    segment_release(seg);
}

int log_unfill(struct log *log)
{
    struct segment *seg = log_active(log);
    return seg->filled_size > seg->size ? segment_trim(seg) : 0;
}

int log_unfill_if_quiet(struct log *log, int64_t now_ms)
{
    return now_ms - log->fill.since_ms > BUSY_MS ? log_unfill(log) : 0;
}
