/* Adds rows up. */
#include "proto/text/queue_sums.h"

#include "proto/base/vec.h"

struct queue_row queue_sums(const struct queue_row *rows, int32_t count)
{
    struct queue_row sum = {.loaded = true, .oldest_ms = -1};
    FOR_EACH (row, rows, count) {
        if (!row->loaded)
            return (struct queue_row){.lag = -1,
                                      .available = -1,
                                      .held = -1,
                                      .delayed = -1,
                                      .archiving = -1,
                                      .blocked = -1,
                                      .unread = -1};
        sum.lag += MAX(row->lag, 0);
        sum.available += MAX(row->available, 0);
        sum.held += row->held;
        sum.delayed += row->delayed;
        sum.archiving += row->archiving;
        sum.blocked += row->blocked;
        sum.unread += row->unread;
        if (row->oldest_ms >= 0 && (sum.oldest_ms < 0 || row->oldest_ms < sum.oldest_ms))
            sum.oldest_ms = row->oldest_ms;
    }
    return sum;
}

int64_t queue_age_ms(const struct queue_row *row, int64_t now_ms)
{
    if (row->loaded && row->available + row->held + row->unread <= 0)
        return 0;
    return row->loaded && row->oldest_ms >= 0 ? MAX(now_ms - row->oldest_ms, 0) : -1;
}

const char *queue_state(const struct describe_queues_queue *q)
{
    return q->paused ? "Paused" : q->size > 0 ? "Stable" : "Empty";
}

struct incremental_alter_configs_config queue_pause_change(bool pause)
{
    enum { SET, DELETE };
    return (struct incremental_alter_configs_config){SLICE("share.paused"), pause ? SET : DELETE,
                                                     pause ? SLICE("true") : SLICE_NULL};
}
