/* A partition and its lock. ../replicas/ owns it, and the jobs of ../tier/ work on it as well. */
#pragma once

#include "proto/base/thread.h"
#include "replication/partition/partition.h"

struct traffic_counts;

/* A reference-counted handle of a replica: the partition and its lock. */
struct replica {
    struct mutex lock;
    struct partition *partition;    /* guarded by lock; NULL: offline or removed */
    struct slice topic;             /* constant */
    struct uuid topic_id;           /* constant */
    int32_t index;                  /* constant */
    struct mutex rules_lock;        /* held only to copy the rules, never during a disk access */
    struct validate_rules rules;    /* guarded by rules_lock */
    struct traffic_counts *traffic; /* constant; what this partition adds to its topic's counters */
    /* the other fields are in replicas_internal.h */
};
