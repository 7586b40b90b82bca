/* Logs the records that end without an accept and without a dead letter. The lines become events,
 * which outlast the leader and its counters. */
#include "broker/features/queues/queue_internal.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"

constexpr int APART_MS = 60000;

int64_t losses_due_ms(const struct queue *q)
{
    const struct share_counts *c = &q->sp.counts;
    bool untold = c->dropped > q->told.dropped || c->discarded > q->told.discarded ||
                  c->compacted > q->told.compacted;
    return untold ? q->tell_after_ms : INT64_MAX;
}

void losses_tell(struct queue *q)
{
    const struct share_counts *c = &q->sp.counts;
    int64_t due_ms = losses_due_ms(q);
    if (due_ms == INT64_MAX || (q->phase != QUEUE_GONE && due_ms > clock_monotonic_ms()))
        return;
    struct replica *r = queue_replica(q);
    struct slice topic = r != nullptr ? r->topic : SLICE("-");
    if (c->dropped > q->told.dropped)
        LOG_WARN("unfinished records of a queue were deleted",
                 "group=\"" SLICE_FMT "\" topic=" SLICE_FMT " partition=%d records=%ld",
                 SLICE_ARG(q->row.group), SLICE_ARG(topic), q->row.partition,
                 (long)(c->dropped - q->told.dropped));
    if (c->discarded > q->told.discarded)
        LOG_WARN("a queue gave up records without dead letters",
                 "group=\"" SLICE_FMT "\" topic=" SLICE_FMT " partition=%d records=%ld",
                 SLICE_ARG(q->row.group), SLICE_ARG(topic), q->row.partition,
                 (long)(c->discarded - q->told.discarded));
    if (c->compacted > q->told.compacted)
        LOG_WARN("a queue skips offsets that compaction has removed",
                 "group=\"" SLICE_FMT "\" topic=" SLICE_FMT " partition=%d",
                 SLICE_ARG(q->row.group), SLICE_ARG(topic), q->row.partition);
    replica_unref(r);
    q->told = *c;
    q->tell_after_ms = clock_monotonic_ms() + APART_MS;
}
