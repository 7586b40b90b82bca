/*
 * Reads of one replica. Each function takes the replica's lock while it runs. Any thread.
 *
 * An enum error_code is ERR_KAFKA_STORAGE_ERROR for an offline replica. Other errors are those of
 * the functions in partition.h.
 */
#pragma once

#include "replication/log/log_txn.h"
#include "replication/log/log_waiting.h"
#include "replication/partition/fetcher.h"
#include "replication/replicas/replica_view.h"

/* For Fetch. */
struct replica_read {
    int32_t current_leader_epoch; /* of the request, -1: not given */
    bool any_role;                /* a follower may answer, too (KIP-392) */
    int64_t offset;
    int32_t last_fetched_epoch; /* -1: not given */
    enum partition_read_upto upto;
    int32_t bytes_max; /* below 0: no records, only offsets */
    bool at_least_one; /* the first batch is returned even if it is larger than bytes_max */
    bool from_memory;  /* both as in struct log_read_limits */
    bool tells_end;
    /* Since when the reader has been reading, by the wall clock. 0: all that it gets is checked
     * (read_check.h). */
    int64_t reading_since_ms;
    /* The brokers near the consumer. If one of them is better for it than this leader, no records
     * are read. NULL: this replica answers. */
    const int32_t *near;
    int near_count;
    /* Called for each aborted transaction among the records. NULL: they are not wanted. */
    void (*aborted)(void *arg, int64_t producer_id, int64_t first_offset);
    void *arg;
};

/* Like partition_read(). *better is the broker from which the consumer should read instead, or -1.
 * The caller passes out->log to read_check() before it uses the records. */
enum error_code replica_read(struct replica *r, const struct replica_read *in,
                             struct partition_read *out, int32_t *better);

/* For ListOffsets: partition_list_offset() on the leader. */
struct replica_offset {
    int64_t offset; /* -1: there is no such record */
    int64_t timestamp;
    int32_t leader_epoch;
    bool tier_pending; /* there is no answer yet; both as in struct partition_read */
    int64_t tier_loads;
};
enum error_code replica_list_offset(struct replica *r, int32_t current_leader_epoch,
                                    int64_t timestamp, enum partition_read_upto upto,
                                    struct replica_offset *out);

/* Returns log_time_at(), or -1 if this replica does not lead. It may read from the disk. */
int64_t replica_time_at(struct replica *r, int64_t offset);

/* Returns log_waiting_since() below the high watermark, or -1 if this replica does not lead. The
 * store is not read for this, so all that is only there counts. */
int64_t replica_waiting_since(struct replica *r, int64_t offset);

/* For OffsetForLeaderEpoch: partition_epoch_end() on the leader. */
enum error_code replica_epoch_end(struct replica *r, int32_t current_leader_epoch, int32_t asked,
                                  int32_t *epoch, int64_t *end_offset);

/* Calls each() for each producer that the log knows. It must not block. */
enum error_code replica_each_producer(struct replica *r,
                                      void (*each)(void *arg, const struct log_producer *p),
                                      void *arg);

/* How far a follower of this leader is. Returns false if the replica does not follow it, or is
 * being truncated. */
bool replica_fetch_position(struct replica *r, int32_t leader, struct fetcher_position *out);

/* A truncation holds the replica's lock while it waits for the disk. Network threads keep away from
 * a replica with this mark. Setting it takes no lock. */
void replica_mark_truncating(struct replica *r, bool truncating);
/* As replicas_find(), but it also returns NULL for a replica with that mark. */
struct replica *replicas_find_usable(struct replicas *rs, struct uuid topic_id, int32_t index);

/* Calls check() as replica_append_checked() does, but appends nothing. If r is NULL, the result is
 * ERR_NOT_LEADER_OR_FOLLOWER. */
enum error_code replica_ask(struct replica *r, replica_check *check, void *arg);
