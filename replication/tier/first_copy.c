/*
 * Before a topic was tiered, each replica has compacted its own log. One may have purged a
 * tombstone whose older value another still has. If the first uploaded that value, and the second
 * went on after it, the key would be back for ever.
 *
 * So until the head reaches the offset at which the log ended at the first commit, every replica
 * keeps its whole log (partition_tier_is_first_copy()). A new leader that has purged what the store
 * still lacks empties the head, and uploads its own log.
 */
#include <errno.h>

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/log_purges.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/job_internal.h"

void first_copy_begin(struct job *job, struct tier_compaction *compaction)
{
    mutex_lock(&job->r->lock);
    const struct partition *p = job_partition(job);
    if (p != nullptr && (log_is_compacted(p->log) || log_purges(p->log).end_offset > 0)) {
        compaction->first_end_offset = log_end_offset(p->log);
        compaction->first_epoch = job->leader_epoch;
    }
    mutex_unlock(&job->r->lock);
}

/* A log that was restored from the store is not. */
static bool is_whole(const struct partition *p)
{
    return log_start_offset(p->log) <= p->tier.start_offset;
}

static bool would_mix(const struct partition *p)
{
    return partition_tier_compaction(p).first_epoch != p->state.leader_epoch &&
           log_purges(p->log).end_offset > p->tier.end_offset && !MUTANT(MUTANT_TIER_COPIES_MIXED);
}

/* A later leader may have a shorter log, so that the head would wait for new records. */
bool first_copy_is_broken(const struct partition *p)
{
    return partition_tier_is_first_copy(p) &&
           (!is_whole(p) || would_mix(p) || log_end_offset(p->log) <= p->tier.end_offset);
}

int first_copy_mend(struct job *job)
{
    mutex_lock(&job->r->lock);
    const struct partition *p = job_partition(job);
    bool broken = p != nullptr && p->tier.version == job->head.version && first_copy_is_broken(p);
    bool anew = broken && is_whole(p) && would_mix(p);
    mutex_unlock(&job->r->lock);
    if (!broken)
        return 0;
    struct tier_index index = job->index;
    struct partition_tier next = job->head;
    index.compaction.first_end_offset = 0; /* otherwise the objects are all there is */
    if (anew) {
        next.end_offset = -1;
        LOG_INFO("uploading a compacted log anew, because its leader has changed",
                 "topic=" SLICE_FMT " partition=%d", SLICE_ARG(job->r->topic), job->r->index);
    }
    int err = job_commit(job, &index, &next);
    return err != 0 ? err : 1;
}
