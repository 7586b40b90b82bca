/* Asks the leaders on this node about their slow followers. */
#include "broker/core/cluster/backlogs.h"

#include "coord/image/demotion.h"
#include "proto/base/clock.h"
#include "replication/partition/partition_backlog.h"
#include "replication/replicas/reads/reads.h"

static enum error_code measure(void *arg, struct partition *p)
{
    struct reach_backlog *b = arg;
    return partition_backlog(p, b->node_id, clock_monotonic_ms(), &b->bytes, &b->behind_ms);
}

static void backlog_add(struct reach *to, struct replicas *replicas, struct reach_backlog b)
{
    struct replica *r = replicas_find_usable(replicas, b.topic_id, b.partition);
    if (replica_ask(r, measure, &b) == ERR_NONE)
        vec_push(&to->backlogs, b);
    replica_unref(r);
}

void backlogs_add(struct reach *to, struct replicas *replicas, const struct image *img)
{
    FOR_EACH (topic, img->topics, img->topics_count) {
        for (int32_t i = 0; i < (*topic)->partitions_count; i++) {
            const struct image_partition *p = &(*topic)->partitions[i];
            FOR_EACH (id, p->replicas, p->replicas_count)
                if (replica_is_in_reserve(img, *topic, i, *id))
                    backlog_add(to, replicas, (struct reach_backlog){(*topic)->id, i, *id, 0, 0});
        }
    }
}
