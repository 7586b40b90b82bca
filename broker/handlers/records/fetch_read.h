/* One round of a Fetch (fetch.c): it reads all partitions of the plan, and waits for nothing. */
#pragma once

#include "broker/core/quotas/quotas.h"
#include "broker/core/requests/request.h"
#include "broker/handlers/records/fetch_sessions.h"
#include "broker/handlers/records/read_replica.h"

/* What a round has found about the committed end of a partition. */
struct fetch_end {
    int64_t high_watermark; /* a consumer may be told a higher one */
    bool is_unknown;        /* the consumer has reached it, but more may be committed */
};

struct fetch_state {
    struct fetch_plan plan;
    struct fetch_partition_result *found; /* the results for plan.wants, in the same order */
    struct read_end *ends;                /* in the same order: of the records of a stream */
    struct fetch_end *committed;          /* in the same order */
    struct log_read *reads;               /* in the same order: of the records, for their check */
    struct replica **sources; /* in the same order: the replicas that were read; only in a round */
    bool *put_off;            /* in the same order: there may be records, but not in this round */
    int64_t *tier_loads;      /* in the same order: not -1 while the records come from the store */
    int capacity;             /* of these seven */
    int loads;                /* how often the request has waited for the disk */
    struct cold_reads *cold;  /* what it waits for now */
    struct watcher *watcher;  /* of the last round, while its records are checked */
    int64_t deadline_ms;
    int64_t end_ms;     /* a stream's request has no answer after the first one from this time on */
    bool successor;     /* it has no plan yet */
    int32_t replica_id; /* -1: a consumer */
    bool poses;         /* a client that may not be a replica; all its partitions are refused */
    int64_t replica_epoch;
    struct read_near near; /* brokers near the consumer */
    struct quota_limit quota;
    bool followed;    /* the follower's positions were noted in the first round */
    bool interrupted; /* the same follower has sent its next request */
};

struct fetch_round {
    struct watcher *watcher; /* the session's, with a reference; NULL: there is none */
    int64_t bytes;
    /* The rest of each limit that the next batch would exceed. It counts for min_bytes. */
    int64_t unfilled_bytes;
    int32_t bytes_left;
    struct cold_reads *cold; /* NULL: there is nothing to load */
    int cold_count;          /* partitions that were put off for the disk */
    bool awaits_store;
    /* A partition has news that must not wait: an error, a diverging epoch, a better replica, a
     * new watermark for a follower that consumers read from, or records before its last segment. */
    bool failed;
};

const struct image_topic *fetch_topic_of(const struct request *req, const struct fetch_want *w);
struct follower_fetch fetch_position_of(const struct fetch_state *st, const struct fetch_want *w);
enum read_right fetch_reading(const struct request *req, const struct fetch_state *st);
bool fetch_reads_any_role(const struct request *req, const struct fetch_state *st);
bool fetch_streams(const struct fetch_state *st, const struct fetch_want *w);
int64_t fetch_read_offset(const struct fetch_state *st, const struct fetch_want *w);
/* Records that the socket cannot take stay in the log, so that other partitions can pass them. */
bool fetch_gets_no_records(const struct request *req, const struct fetch_state *st, int i);
/* Returns true if the follower must get each new high watermark at once. Consumers that read from
 * it see records only up to the watermark that it knows. */
bool fetch_wants_watermarks(const struct request *req, const struct fetch_state *st);
void fetch_read_all(struct request *req, struct fetch_state *st, struct fetch_round *round) ON(NET);
/* Replaces a result without records by an error. */
void fetch_refuse(struct request *req, struct fetch_partition_result *o, enum error_code err);
