/* The small questions of log_owner.h. Its other functions are beside the work that they end. */
#include "replication/log/log_owner.h"

#include "proto/base/prefetch.h"
#include "replication/log/log_internal.h"

constexpr int PRODUCERS_MAX = 4; /* of more, most would be prefetched in vain */

const struct fs *log_fs(const struct log *log)
{
    return log->fs;
}

const char *log_folder(const struct log *log)
{
    return log->dir;
}

const struct log_config *log_config_of(const struct log *log)
{
    return &log->config;
}

bool log_is_checkpointed(const struct log *log)
{
    size_t snapshots = log->snapshots.count;
    return !log->recovery.reindexed && snapshots > 0 &&
           log->snapshots.items[snapshots - 1] == log_end_offset(log);
}

const struct segment *log_last_deleted(const struct log *log)
{
    return log->deleted.count > 0 ? log->deleted.items[log->deleted.count - 1].segment : nullptr;
}

bool log_is_compacting(const struct log *log)
{
    return log->compaction != nullptr;
}

uint64_t log_swaps(const struct log *log)
{
    return log->swaps;
}

void log_pause_compaction(struct log *log, int64_t until_ms)
{
    log->compared_until_ms = until_ms;
}

void log_retry_compaction(struct log *log)
{
    log->uncleanable = false;
}

void log_places(const struct log *log, uintptr_t places[LOG_PLACES])
{
    const struct segment *seg = log_active(log);
    const struct map *producers = &log->producers.by_id;
    size_t listed = MIN(producers->entries_count, (size_t)PRODUCERS_MAX);
    places[0] = prefetch_pack(log, offsetof(struct log, marks));
    places[1] = prefetch_pack(&log->segments.items[log->segments.count - 1], 1);
    places[2] = prefetch_pack(seg, offsetof(struct segment, times));
    places[3] = prefetch_pack(atomic_load(&seg->held), 1);
    places[4] = prefetch_pack(log->epochs.entries.items, 1);
    places[5] = prefetch_pack(producers->slots, 1);
    places[6] = prefetch_pack(producers->entries, listed * sizeof(*producers->entries));
}
