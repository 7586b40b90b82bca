/* Writes and compares a segment's summary: see summary.h. */
#include "replication/log/summary.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/crc32c.h"
#include "proto/base/mutant.h"
#include "replication/log/log_internal.h"

constexpr int TEXT_SIZE = 256;

static uint32_t add_number(uint32_t crc, int64_t number)
{
    uint8_t bytes[8];
    wire_store(bytes, (uint64_t)number, sizeof(bytes));
    return crc32c(crc, bytes, sizeof(bytes));
}

static uint32_t txns_crc(const struct txn_index *ix)
{
    uint32_t crc = 0;
    FOR_EACH (txn, ix->entries.items, (ptrdiff_t)ix->entries.count) {
        crc = add_number(add_number(crc, txn->producer_id), txn->first_offset);
        crc = add_number(add_number(crc, txn->last_offset), txn->last_stable_offset);
    }
    return crc;
}

uint32_t summary_epochs_crc(const struct log *log, const struct segment *seg)
{
    uint32_t crc = add_number(0, epochs_at(&log->epochs, seg->base_offset));
    FOR_EACH (entry, log->epochs.entries.items, (ptrdiff_t)log->epochs.entries.count)
        if (entry->start_offset > seg->base_offset && entry->start_offset < seg->end_offset)
            crc = add_number(add_number(crc, entry->epoch), entry->start_offset);
    return MAX(crc, 1u);
}

/* Prints all lines but the last. Returns their size. */
static size_t print_facts(const struct segment *seg, char text[TEXT_SIZE])
{
    return (size_t)snprintf(text, TEXT_SIZE,
                            "0\n%" PRId64 "\n%" PRId64 " %" PRId64 " %" PRId64 "\n%" PRId64
                            " %" PRId64 " %zu %" PRIu32 "\n",
                            seg->size, seg->end_offset, seg->max_timestamp,
                            seg->max_timestamp_offset, seg->offsets.count, seg->times.count,
                            seg->txns.entries.count, txns_crc(&seg->txns));
}

void summary_store(const struct log *log, struct segment *seg)
{
    char path[FS_PATH_MAX], text[TEXT_SIZE];
    if (seg->size == 0)
        return;
    bool whole = !log->epochs_unsure && seg->base_offset >= log->start_offset;
    seg->epochs_crc = whole ? summary_epochs_crc(log, seg) : 0;
    size_t size = print_facts(seg, text);
    snprintf(text + size, TEXT_SIZE - size, "%" PRIu32 " %" PRIu32 "\n", seg->epochs_crc,
             seg->snapshot_crc);
    segment_path(seg, SUMMARY_SUFFIX, path);
    seg->summarized = fs_put_text(seg->fs, path, text) == 0;
}

/* Whether the text has all of its lines, and is about a log file of this size. */
static bool is_current(const struct segment *seg, const char *text)
{
    int64_t size;
    int lines = 0;
    for (const char *at = text; *at != '\0'; at++)
        lines += *at == '\n';
    return lines == 5 && sscanf(text, "0\n%" SCNd64, &size) == 1 && size == seg->size;
}

int summary_load(struct segment *seg)
{
    char path[FS_PATH_MAX], facts[TEXT_SIZE], *text;
    segment_path(seg, SUMMARY_SUFFIX, path);
    int err = fs_read_text(seg->fs, path, &text, TEXT_SIZE);
    seg->summarized = err == 0 && is_current(seg, text) && !MUTANT(MUTANT_INDEXES_TRUSTED);
    err = fs_is_short(err) ? err : 0;
    if (seg->summarized) {
        size_t size = print_facts(seg, facts);
        if (strncmp(text, facts, size) != 0 ||
            sscanf(text + size, "%" SCNu32 " %" SCNu32, &seg->epochs_crc, &seg->snapshot_crc) != 2)
            err = -EBADMSG;
    }
    free(text);
    return err;
}
