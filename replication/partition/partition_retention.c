/* See partition_retention.h. */
#include "replication/partition/partition_retention.h"

#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_tier.h"

int partition_apply_retention(struct partition *p, struct age age)
{
    struct log_expiry what = {.producers = age.expires,
                              .records = age.expires &&
                                         (p->role == PARTITION_LEADER || partition_is_tiered(p))};
    partition_tier_raise_start(p); /* a follower's watermark may have been too low for it */
    return log_retain(p->log, age.ms, partition_hold(p, DELETE_ON_DISK).offset, what);
}
