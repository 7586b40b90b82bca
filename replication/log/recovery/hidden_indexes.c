/* Keeps a start from trusting incomplete transaction indexes: see hidden_indexes.h. */
#include "replication/log/recovery/hidden_indexes.h"

#include "proto/base/mutant.h"
#include "replication/log/log_internal.h"
#include "replication/log/summary.h"

int hidden_indexes_hide(struct log *log, size_t first, size_t end)
{
    int err = 0;
    for (size_t i = first; err == 0 && i < end; i++)
        if (log->segments.items[i] != log_active(log))
            err = index_set_hidden(&log->segments.items[i]->offsets, true);
    return err != 0 ? err : SYNC(INDEXES_HIDDEN, log->fs->sync_dir(log->fs->arg, log->dir));
}

int hidden_indexes_store(struct log *log, size_t first, size_t end)
{
    int err = 0;
    for (size_t i = first; err == 0 && i < end; i++) {
        struct segment *seg = log->segments.items[i];
        if (seg == log_active(log) && !seg->offsets.hidden)
            break;
        err = segment_store_indexes(seg);
        if (err == 0)
            summary_store(log, seg);
        if (fs_error_passes(err))
            err = index_set_hidden(&seg->offsets, true);
    }
    return err;
}

int hidden_indexes_show(struct log *log, size_t first, size_t end)
{
    int err = 0;
    for (size_t i = first; err == 0 && i < end; i++)
        err = SYNC(HIDDEN_INDEXES, segment_sync_indexes(log->segments.items[i]));
    if (err == 0)
        err = SYNC(HIDDEN_INDEXES_NAMES, log->fs->sync_dir(log->fs->arg, log->dir));
    for (size_t i = first; err == 0 && i < end; i++) {
        if (segment_indexes_are_stored(log->segments.items[i]))
            err = index_set_hidden(&log->segments.items[i]->offsets, false);
        if (fs_error_passes(err)) /* an index that stays hidden only makes a start longer */
            err = 0;
    }
    return err;
}
