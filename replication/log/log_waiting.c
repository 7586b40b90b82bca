/* Walks over the headers of batches until one has a record for a consumer. */
#include "replication/log/log_waiting.h"

#include "proto/base/search.h"
#include "replication/log/log_internal.h"

/* The walk holds the partition's lock. So the batch after these counts, whatever it has. */
constexpr int SKIPPED_MAX = 4096;

static size_t first_marker_from(const struct txn_index *ix, int64_t offset)
{
    return SEARCH(i, ix->entries.count, ix->entries.items[i].last_offset < offset);
}

/* The batch is in the segment with this index. */
static bool is_aborted(const struct log *log, size_t segment, const struct batch_header *h)
{
    for (size_t i = segment; i < log->segments.count; i++) {
        const struct txn_index *ix = &log->segments.items[i]->txns;
        for (size_t k = first_marker_from(ix, h->base_offset); k < ix->entries.count; k++) {
            const struct aborted_txn *txn = &ix->entries.items[k];
            if (txn->producer_id == h->producer_id)
                return txn->first_offset <= h->base_offset;
            if (txn->last_stable_offset > h->base_offset)
                return false;
        }
    }
    return false;
}

/* A compacted batch keeps its last offset, although the records at its end may be gone. */
static bool has_record_from(struct log *log, struct segment *seg, const struct segment_cursor *at,
                            int64_t offset)
{
    const struct batch_header *h = &at->header;
    if (h->records_count == 0 || offset < h->base_offset + h->records_count)
        return h->records_count > 0;
    struct log_found found = {seg, at->position, *h};
    return log_load_batch(log, &found, &log->scratch) != 0 || h->max_timestamp < 0 ||
           log_newest_in_batch(buffer_slice(&log->scratch), h, offset) >= 0;
}

static bool waits(struct log *log, size_t segment, const struct segment_cursor *at, int64_t offset)
{
    const struct batch_header *h = &at->header;
    return !batch_is_control(h) && !(batch_is_transactional(h) && is_aborted(log, segment, h)) &&
           has_record_from(log, log->segments.items[segment], at, offset);
}

static int64_t time_of(const struct batch_header *h)
{
    bool is_record_time = !batch_is_log_append_time(h) && !batch_has_delete_horizon(h);
    return MAX(is_record_time ? h->base_timestamp : h->max_timestamp, (int64_t)-1);
}

int64_t log_waiting_since(struct log *log, int64_t offset, int64_t end_offset)
{
    int skipped = 0;
    offset = MAX(offset, log->start_offset);
    if (log->failed)
        return -1;
    for (size_t i = log_segment_floor(log, offset); offset < end_offset && i < log->segments.count;
         i++) {
        struct segment *seg = log->segments.items[i];
        struct segment_cursor at;
        int found = segment_find(seg, offset, &at.position, &at.header);
        for (; found > 0; found = segment_step(seg, &at)) {
            if (at.header.base_offset >= end_offset)
                return LOG_NOTHING_WAITS;
            if (skipped++ == SKIPPED_MAX || waits(log, i, &at, offset))
                return time_of(&at.header);
        }
        if (found < 0) {
            (void)log_read_error(log, "read a timestamp", found);
            return -1;
        }
    }
    return LOG_NOTHING_WAITS;
}
