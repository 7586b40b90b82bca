/* Queues read a log on the threads of its log folder, so a hung disk holds up no other disk. */
#pragma once

#include "broker/core/net/net.h"
#include "broker/subsystem.h"
#include "proto/base/work_queue.h"
#include "replication/replicas/replicas.h"

static inline struct work_queue *folder_work(const struct services *s, struct uuid topic_id,
                                             int32_t partition)
{
    struct replica *r = replicas_find(s->replicas, topic_id, partition);
    int dir = r != nullptr ? replica_dir(r) : -1;
    replica_unref(r);
    return work_queue_for(s->net->offload, dir);
}
