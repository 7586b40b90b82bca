/* See partition_retention.h. */
#include "replication/partition/partition_retention.h"

#include "proto/base/logging.h"
#include "replication/log/log_parts.h"
#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_tier.h"

/* A follower may be this far ahead of the leader in its retention by age. */
constexpr int EARLY_MS_MAX = 5 * 60 * 1000;

int partition_apply_retention(struct partition *p, struct age age)
{
    struct log_expiry what = {.producers = age.expires,
                              .records = age.expires &&
                                         (p->role == PARTITION_LEADER || partition_is_tiered(p))};
    partition_tier_raise_start(p); /* a follower's watermark may have been too low for it */
    return log_retain(p->log, age.ms, partition_hold(p, DELETE_ON_DISK).offset, what);
}

/* Whether this log has a record below `offset` that retention must keep. */
static bool keeps_below(struct partition *p, int64_t offset, int64_t now_ms)
{
    const struct log_config *config = &p->config.log;
    struct log *log = p->log;
    if (!config->delete_enabled || config->retention_ms < 0)
        return false; /* no clock has a say */
    int64_t rest_bytes = log_segments_from(log, offset).size_bytes;
    if (config->retention_bytes >= 0 && rest_bytes >= config->retention_bytes)
        return false;
    int64_t young_ms = log_may_expire(config, offset, now_ms + EARLY_MS_MAX)
                           ? MAX(now_ms + EARLY_MS_MAX - config->retention_ms, (int64_t)0)
                           : 0;
    int64_t found, timestamp;
    int32_t epoch;
    return log_find_timestamp(log, young_ms, offset, &found, &timestamp, &epoch) == ERR_NONE &&
           found >= 0;
}

void partition_check_starts(struct partition *p, struct age age)
{
    for (int i = 0; p->role == PARTITION_LEADER && i < p->state.replicas_count; i++) {
        struct follower *f = &p->followers[i];
        if (!retention_start_is_unchecked(p, f))
            continue;
        f->checked_start = f->log_start_offset;
        f->deleted_early = age.expires && keeps_below(p, f->log_start_offset, age.ms);
        if (f->deleted_early)
            LOG_WARN("a follower deleted records that are not past retention",
                     "topic=%s partition=%d follower=%d start=%lld leader_start=%lld next=\"it "
                     "copies the log again; check its clock\"",
                     p->topic, p->index, f->node_id, (long long)f->log_start_offset,
                     (long long)log_start_offset(p->log));
    }
}

void retention_note_start(struct follower *f, int64_t log_start_offset)
{
    /* Its first log start may be from a DeleteRecords that only the former leader had. */
    if (f->log_start_offset < 0 || log_start_offset < f->checked_start) {
        f->checked_start = log_start_offset;
        f->deleted_early = false;
    }
    f->log_start_offset = log_start_offset;
}

bool retention_start_is_unchecked(const struct partition *p, const struct follower *f)
{
    return !partition_is_tiered(p) && /* its start is the metadata's */
           f->log_start_offset > MAX(f->checked_start, log_start_offset(p->log));
}

bool retention_follower_lacks_start(const struct partition *p, const struct follower *f)
{
    return f->deleted_early && f->log_start_offset > partition_start_offset(p);
}
