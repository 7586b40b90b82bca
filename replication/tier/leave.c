/*
 * Gives up the head of a partition whose tier is switched off. Until then the store serves it, and
 * no disk deletes anything. The switch begins a leader epoch, in which followers report where their
 * disks begin.
 *
 * 1. What local.retention.* or compaction has taken from a disk is deleted, unless it is held. A
 *    disk's start does not prove that, because a new replica leaves out what the store has. So a
 *    record that another disk still has goes only if the leader's retention would not keep it.
 * 2. A follower that has left out more copies the log anew, if the leader has all of it.
 * 3. When each replica has what the head names, the head is emptied.
 */
#include <errno.h>

#include "proto/base/logging.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/job_internal.h"

/* Returns -1 for a follower that has not reported it yet. */
static int64_t disk_start(const struct partition *p, const struct follower *f)
{
    return f->node_id == p->node_id ? log_start_offset(p->log) : f->log_start_offset;
}

/* No disk has a record below this offset. */
static int64_t lowest_start(const struct partition *p)
{
    int64_t start = INT64_MAX;
    FOR_EACH (f, p->followers, p->state.replicas_count)
        start = MIN(start, disk_start(p, f));
    return start;
}

/* The highest start of a disk that is not above `bound`. */
static int64_t next_start(const struct partition *p, int64_t bound)
{
    int64_t start = p->tier.start_offset;
    FOR_EACH (f, p->followers, p->state.replicas_count) {
        int64_t own = disk_start(p, f);
        start = own <= bound ? MAX(start, own) : start;
    }
    return start;
}

static bool all_are_whole(const struct partition *p)
{
    FOR_EACH (f, p->followers, p->state.replicas_count)
        if (f->node_id != p->node_id &&
            (f->log_start_offset > p->tier.start_offset || f->end_offset < p->tier.end_offset))
            return false;
    return true;
}

/* Returns true if one more follower has to copy anew (isr_must_start_over()). It empties its log,
 * whose newest records the store lacks. So it waits until all others are in sync. */
static bool order_copy(struct partition *p)
{
    struct follower *next = nullptr;
    FOR_EACH (f, p->followers, p->state.replicas_count) {
        if (isr_lacks_start(p, f))
            return false;
        next = f->log_start_offset > p->tier.start_offset ? f : next;
    }
    if (next == nullptr || p->state.isr_count < p->state.replicas_count)
        return false;
    next->late_start = next->log_start_offset;
    return true;
}

int leave_run(struct job *job)
{
    struct log_limits limits = log_local_limits(&job->config);
    struct age age = job->options->age;
    struct partition_tier next = job->head;
    int64_t kept_end = 0;
    int err = limits.ms >= 0 || limits.bytes >= 0 ? expire_first_kept(job, limits, &kept_end) : 0;
    limits.ms = age.expires ? limits.ms : -1;
    bool commits = false;
    mutex_lock(&job->r->lock);
    struct partition *p = job_partition(job);
    if (p != nullptr && partition_tier_is_leaving(p) && p->tier.version == job->head.version) {
        bool whole = log_start_offset(p->log) <= p->tier.start_offset;
        /* Segments end anywhere, so a disk may begin inside the first object that is kept. */
        int64_t expired_end =
            MIN(kept_end - 1, MAX(lowest_start(p), log_due_end(p->log, limits, age.ms, true)));
        int64_t bound = MAX(expired_end, job->index.compaction.cleaned_offset);
        next.start_offset = next_start(p, MIN(bound, job->held_offset));
        if (next.start_offset >= next.end_offset || (whole && all_are_whole(p)))
            next.end_offset = -1;
        /* Any commit makes an idle leader look at its followers. */
        commits = next.end_offset < 0 || next.start_offset > p->tier.start_offset ||
                  (whole && order_copy(p));
    }
    mutex_unlock(&job->r->lock);
    if (!commits)
        return err;
    *job->outcome = (struct tier_outcome){0};
    job->work->leave_tries = 0;
    if ((err = job_commit(job, &job->index, &next)) == 0 && next.end_offset < 0)
        LOG_INFO("a partition has left the store", "topic=" SLICE_FMT " partition=%d start=%lld",
                 SLICE_ARG(job->r->topic), job->r->index, (long long)next.start_offset);
    return err != 0 ? err : 1;
}
