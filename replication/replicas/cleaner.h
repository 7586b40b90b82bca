/*
 * The cleaner thread has the node's logs compacted, the dirtiest first. Threads of a log's folder
 * do the work. If that disk hangs, the logs of other folders get their turn.
 *
 * Lock: it takes only a partition's lock, and does not hold it while it reads and writes records.
 */
#pragma once

#include "replication/log/cleanup/compact.h"

struct replicas;
struct cleaner;

constexpr int CLEANER_THREADS_MAX = 64;

struct cleaner_options {
    bool enabled;             /* log.cleaner.enable */
    int64_t replica_wait_ms;  /* log.cleaner.replica.wait.ms */
    int64_t backoff_ms;       /* log.cleaner.backoff.ms: the pause when no log is due */
    int64_t threads;          /* log.cleaner.threads; they share the next two. 0 counts as 1 */
    int64_t map_bytes_max;    /* log.cleaner.dedupe.buffer.size */
    int64_t bytes_per_second; /* log.cleaner.io.max.bytes.per.second; 0: no limit */
};

/* Starts the thread. The caller passes the result to cleaner_stop(). Returns NULL when the cleaner
 * is not enabled. */
struct cleaner *cleaner_start(struct replicas *rs, const struct cleaner_options *options);
/* Cancels a compaction that is running, and waits for the thread. `cleaner` may be NULL. */
void cleaner_stop(struct cleaner *cleaner);
