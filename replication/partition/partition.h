/*
 * One replica of one partition: its role, epochs, in-sync replicas (ISR) and high watermark.
 *
 * This code is pure: events and times are arguments, and effects are returned. It touches nothing
 * but its log (log.h), which uses a table of file operations. The server (replicas.h) and the
 * simulation (tests/sim) run this same code.
 *
 *            partition_apply(leader = me)              partition_apply(leader = other)
 *   follower ----------------------------> leader  leader ----------------------------> follower
 *
 * The rules come from KIP-101, 279, 320, 497, 841, 903 and 966. README.md lists them. The most
 * important one: an offset counts towards the high watermark only when it is on disk, on the leader
 * and on every member of the maximal ISR (the committed ISR plus the proposed one).
 *
 * Lock: the caller holds the partition's lock during every call. now_ms is the monotonic clock.
 * Only partition_append() and partition_fetched() take the wall clock, because they pass it to the
 * log.
 */
#pragma once

#include "proto/base/thread.h"
#include "proto/handover.h"
#include "proto/missed_marker.h"
#include "proto/validate.h"
#include "replication/log/log.h"
#include "replication/partition/partition_mirroring.h"

struct fetcher_position;

constexpr int REPLICAS_MAX = 32; /* the most replicas that a partition may have */

/* The head of a tiered partition, copied from the metadata (partition_tier.h). The store has the
 * records [start_offset, end_offset). All is 0 if there is no head. */
struct partition_tier {
    int64_t version, life;
    int64_t start_offset, end_offset;
    int32_t last_epoch; /* of the record before end_offset; -1: not known */
    struct slice index; /* replication/tier/index.h */
    bool restored;      /* the metadata is, so the store may have more than the head names */
    int64_t generation; /* of the metadata */
};

/* The replica that shall lead next (partition_handover.h). */
struct partition_successor {
    bool named;
    bool needed; /* a move removes the leader */
    int32_t node_id;
};

/* Only partition_apply() reads the markers. They are sorted by leader epoch. */
struct partition_undeleted {
    bool was_deleted; /* and its topic came back */
    const struct missed_marker *markers;
    int markers_count;
    int64_t wall_ms;
};

/* The controller's decision about a partition, copied from the metadata image. */
struct partition_state {
    int32_t leader; /* -1: none */
    int32_t leader_epoch;
    int32_t partition_epoch;
    int32_t replicas[REPLICAS_MAX];
    int replicas_count;
    int32_t isr[REPLICAS_MAX];
    int isr_count;
    bool eligible; /* this node is in the ELR: it may lead next, and has to have its records */
    bool sure;     /* the metadata would elect this replica without asking for its log */
    /* Bit i is set when replicas[i] is offline, or when its broker is fenced or shutting down.
     * These bits may change while both epochs stay the same. */
    uint32_t absent;
    /* This node is demoted so that a better replica replaces it without a handover. This and the
     * next may change likewise. */
    bool fails_over;
    bool has_eligible; /* the ELR is not empty */
    struct partition_successor successor;
    struct partition_undeleted undeleted;
    struct partition_tier tier;        /* it changes while both epochs stay the same */
    struct partition_mirroring mirror; /* this, too */
};

/* The topic settings that the partition needs in addition to the log's settings. */
struct partition_config {
    struct log_config log;
    int32_t min_insync_replicas;
    bool write_caching;     /* offsets count when written, before they are on disk */
    bool unclean_elections; /* a leader may lack committed records, which are then lost */
    int64_t replica_lag_time_max_ms;
    bool queue_holds; /* a share group needs the records from queue_offset on */
    int64_t queue_offset;
    struct validate_rules rules; /* for produced batches; replica_rules() returns them */
};

/* A change of the ISR, which the controller accepts or refuses (AlterPartition, KIP-497). */
struct isr_proposal {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch;
    int32_t partition_epoch; /* the controller refuses if its epoch differs */
    int32_t isr[REPLICAS_MAX];
    int64_t broker_epochs[REPLICAS_MAX]; /* of each member, -1 for this node; KIP-903 */
    int isr_count;
    bool expands;                  /* a follower joins; otherwise some leave */
    uint32_t number;               /* grows with each sending; the answer repeats it */
    enum handover_verdict verdict; /* if it is not HANDOVER_WAITS, the ISR stays the same */
};

/* What the caller has to do after a call. The caller zeroes it first; calls only add to it. */
struct partition_effects {
    bool watermark_advanced; /* wake waiting produce requests and consumers */
    bool appended;           /* wake followers' fetches and flush the log */
    bool role_changed;       /* fail waiters with ERR_NOT_LEADER_OR_FOLLOWER */
    bool cut;                /* records from cut_to on were removed; others may stand there now */
    int64_t cut_to;
    bool propose; /* send `proposal` to the controller */
    struct isr_proposal proposal;
};

enum partition_role { PARTITION_NONE, PARTITION_LEADER, PARTITION_FOLLOWER };

struct partition; /* fields: partition_internal.h */

/* Copies `topic` and takes ownership of `log`. `high_watermark` comes from the checkpoint; 0 means
 * unknown. */
struct partition *partition_new(int32_t node_id, struct slice topic, struct uuid topic_id,
                                int32_t index, const struct partition_config *config,
                                struct log *log, int64_t high_watermark);
void partition_free(struct partition *p);

/* Applies a decision of the controller. A decision is newer by its leader epoch, then by its
 * partition epoch; one that is not newer changes nothing but `absent`. A newer partition epoch in
 * the same leader epoch keeps what the leader knows of its followers. */
enum error_code partition_apply(struct partition *p, const struct partition_state *state,
                                int64_t now_ms, struct partition_effects *fx);
void partition_configure(struct partition *p, const struct partition_config *config);

/* --- Leader --- */

struct partition_append_result {
    int64_t base_offset;
    int64_t end_offset;         /* acks=all waits for the high watermark to reach it */
    uint64_t cuts;              /* the replica's count of cuts at the append; for struct waiter */
    int64_t log_append_time_ms; /* -1 with CreateTime */
    int64_t log_start_offset;
    bool duplicate; /* the batch was in the log already; nothing was appended */
    /* The error is ERR_OUT_OF_ORDER_SEQUENCE_NUMBER, and the producer's last batch was appended
     * under an earlier leader epoch. */
    bool gap_of_before;
};

/* What partition_append() decides about a batch with a producer id. It is log_check_producer(),
 * except that a promoted mirror tells its own producers from those of its source. */
enum log_producer_check partition_check_producer(struct partition *p,
                                                 const struct batch_header *header, int64_t wall_ms,
                                                 enum error_code *err, int64_t *base_offset,
                                                 int64_t *append_time_ms);

/* Appends a validated batch, whose header the caller has decoded. acks is -1, 0 or 1.
 *   ERR_NOT_LEADER_OR_FOLLOWER   also during a handover
 *   ERR_NOT_ENOUGH_REPLICAS   only with acks=-1; nothing was appended
 *   ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND   an old duplicate that may not be replicated yet
 *   ERR_KAFKA_STORAGE_ERROR
 *   errors of the producer's state (producers.h) */
enum error_code partition_append(struct partition *p, uint8_t *batch, size_t size,
                                 const struct batch_header *header, int16_t acks, int64_t now_ms,
                                 struct partition_append_result *out, struct partition_effects *fx);

/* Tells the leader that its own log is on disk up to log_flushed_end_offset(). */
void partition_flushed(struct partition *p, int64_t now_ms, struct partition_effects *fx);

/* What a follower's fetch request tells the leader. The follower has everything below fetch_offset
 * on its disk (unless write.caching is on). */
struct follower_fetch {
    int32_t replica;
    int64_t broker_epoch; /* -1: unknown */
    /* The request's current leader epoch. The request proves a position only if this is the
     * leader's own epoch. */
    int32_t leader_epoch;
    int64_t fetch_offset;
    int32_t last_fetched_epoch; /* -1: not given */
    int64_t log_start_offset;   /* the follower's own log start, as stored on its disk */
    int64_t sent_offset;        /* how far a stream has sent; it proves nothing. 0: no stream */
};

/* Notes a follower's position, which may advance the high watermark and expand the ISR. Nothing is
 * noted after an error, or when the follower's history diverges from this log (partition_read()
 * tells the follower where).
 *   ERR_NOT_LEADER_OR_FOLLOWER, ERR_FENCED_LEADER_EPOCH, ERR_UNKNOWN_LEADER_EPOCH,
 *   ERR_OFFSET_OUT_OF_RANGE
 *   ERR_STALE_BROKER_EPOCH   the broker has fetched under a newer broker epoch already */
enum error_code partition_follower_fetched(struct partition *p, const struct follower_fetch *fetch,
                                           int64_t now_ms, struct partition_effects *fx);

/* Called periodically. Removes lagging followers from the ISR, sends an unanswered proposal again,
 * and adds followers that have caught up. */
void partition_tick(struct partition *p, int64_t now_ms, struct partition_effects *fx);

/* Ask this after a tick. True: later ticks do nothing, until another call changes the partition. */
bool partition_is_settled(const struct partition *p, int64_t now_ms);

/* The controller refused this proposal, or its answer was lost. The leader tries again later. If
 * another proposal was sent meanwhile, nothing happens. (An accepted proposal comes back through
 * partition_apply().) */
void partition_proposal_failed(struct partition *p, const struct isr_proposal *proposal,
                               enum error_code err, int64_t now_ms);

/* --- Reading (any role, unless the comment says otherwise) --- */

/* Checks that this replica leads, and the request's current leader epoch (-1: not given). Returns
 * ERR_NONE, ERR_NOT_LEADER_OR_FOLLOWER, ERR_FENCED_LEADER_EPOCH or ERR_UNKNOWN_LEADER_EPOCH. */
enum error_code partition_check_leader(const struct partition *p, int32_t current_leader_epoch);

/* The same check for a consumer, which may read from a follower as well (KIP-392). */
enum error_code partition_check_readable(const struct partition *p, int32_t current_leader_epoch);

/* Chooses the replica from which a consumer should read `offset` (KIP-392). `near` are the brokers
 * near the consumer. If the leader is one of them, it is chosen. Otherwise it is the nearby member
 * of the ISR that has the offset and the largest end offset, or the leader if there is none. */
int32_t partition_preferred_replica(const struct partition *p, int64_t offset, const int32_t *near,
                                    int near_count);

enum partition_read_upto { READ_TO_LOG_END, READ_TO_HIGH_WATERMARK, READ_TO_LAST_STABLE };

/* Where the records of a read end, as a follower that has them would say it. */
struct read_end {
    int64_t offset; /* 0: not known */
    int32_t epoch;
};

struct partition_read {
    struct log_read log;
    struct read_end end; /* only with the limit tells_end */
    int64_t high_watermark;
    int64_t last_stable_offset;
    int64_t log_start_offset;
    /* Acknowledged records may reach this far. It is above the high watermark if a leader does not
     * know its committed end, or a follower may not have heard of it yet. */
    int64_t possible_end;
    bool knows_end; /* false: records may be committed that this replica cannot serve for long */
    bool diverging; /* last_fetched_epoch does not match this log's history; nothing was read */
    int32_t diverging_epoch;
    int64_t diverging_end_offset;
    /* The records are still on their way from the store, so there are none. WAIT_TIER_LOAD with
     * `tier_loads` tells when to read again. */
    bool tier_pending;
    int64_t tier_loads;
};

/* For Fetch. last_fetched_epoch is -1 when it is not given. `out` has the offsets even after
 * ERR_OFFSET_OUT_OF_RANGE: that answer must carry log_start_offset and high_watermark, because a
 * follower finds its new position by them. */
enum error_code partition_read(struct partition *p, int64_t offset, int32_t last_fetched_epoch,
                               enum partition_read_upto upto, int32_t bytes_max, bool at_least_one,
                               struct partition_read *out);

/* The same, with all limits of the log but limits.end_offset, which `upto` sets. */
enum error_code partition_read_within(struct partition *p, int64_t offset,
                                      int32_t last_fetched_epoch, enum partition_read_upto upto,
                                      struct log_read_limits limits, struct partition_read *out);

/* For ListOffsets. `timestamp` is >= 0, or one of Kafka's special values: -1 latest, -2 earliest,
 * -3 max timestamp, -4 earliest local, -5 latest tiered (there is none). A new leader does not know
 * the latest committed offset until its high watermark has reached the start of its epoch; until
 * then the error is ERR_OFFSET_NOT_AVAILABLE. A sealed leader answers so until all its records are
 * committed. *offset is -1 when there is no such record. */
enum error_code partition_list_offset(struct partition *p, int64_t timestamp,
                                      enum partition_read_upto upto, int64_t *offset,
                                      int64_t *record_timestamp, int32_t *leader_epoch);

/* For OffsetForLeaderEpoch. An epoch whose records are all deleted ended where the first known one
 * begins. A consumer that had read all of them goes on there. */
enum error_code partition_epoch_end(struct partition *p, int32_t asked, int32_t *epoch,
                                    int64_t *end_offset);

/* For DeleteRecords, on the leader. offset -1 stands for the high watermark. The deletion is
 * complete when partition_low_watermark() has reached the offset. */
enum error_code partition_delete_records(struct partition *p, int64_t offset, int64_t *log_start);
/* The smallest log start that the ISR's members have on disk, as far as the leader knows. No
 * possible next leader shows records below it. While the ISR is smaller than min.insync.replicas,
 * all replicas are included, because a replica outside the ISR may then be elected. Members of an
 * unsettled proposal are always included. */
int64_t partition_low_watermark(const struct partition *p);

/* --- Idle readers (watch.h) --- */

/* Where a consumer or a follower reads, and what it was told last. */
struct partition_reader {
    struct follower_fetch fetch; /* fetch.replica is -1 for a consumer */
    bool any_role;               /* a follower may answer, too */
    int64_t high_watermark;
    int64_t log_start_offset;
};

/* Whether the same fetch again would tell neither side anything new. That stays so while
 * partition_marks() is the same, and this follower sends no other fetch. A follower outside the ISR
 * is never idle, because its fetches bring it back. */
bool partition_is_idle_for(struct partition *p, const struct partition_reader *reader);

struct partition_marks {
    int32_t leader_epoch;
    int32_t partition_epoch;
    int64_t log_start_offset;
    int64_t high_watermark;
    int64_t log_end_offset;
};
struct partition_marks partition_marks(const struct partition *p);
/* Unless the log has failed, no offset is above its end, whatever a disk or a leader has said. And
 * a leader has kept the rules of the ISR (isr.c). */
[[nodiscard]] bool partition_invariant(const struct partition *p);

/* An idle follower went on fetching from `offset` until fetch_ms, and the log ended there all that
 * time. Call it before the next tick after an append. */
void partition_follower_stayed(struct partition *p, int32_t replica, int64_t offset,
                               int64_t fetch_ms);

/* --- Follower --- */

/* The position from which to fetch from the leader; fetcher.h collects these positions. Returns
 * false when this replica cannot fetch now, because it is not a follower or has records that are
 * not on disk yet. */
bool partition_fetch_position(const struct partition *p, int64_t *fetch_offset,
                              int32_t *last_fetched_epoch, int32_t *leader_epoch);

/* The same while records are being flushed: the position is then that of the durable ones. Returns
 * false if this replica is not a follower. */
bool partition_durable_position(const struct partition *p, struct fetcher_position *out);

/* One partition of a Fetch answer. The follower truncates its log if the histories diverge, or
 * appends the records and takes over the log start and the high watermark. The high watermark is
 * taken over only after a truncation, and never above the end of this log. leader_epoch is the
 * epoch that the request carried; an answer to a request of another epoch is ignored. */
struct fetched {
    enum error_code error_code;
    int32_t leader_epoch;
    struct slice records;
    int64_t high_watermark;
    int64_t log_start_offset;
    int32_t diverging_epoch; /* -1: the histories do not diverge */
    int64_t diverging_end_offset;
    /* With ERR_OFFSET_MOVED_TO_TIERED_STORAGE: where to begin. `records` are the producers' state
     * there. Not above 0: the leader did not tell. */
    int64_t tail_offset;
    /* A stream's answer continues a log that ends at from_offset. If this log ends elsewhere,
     * nothing is taken, and the error is ERR_OFFSET_NOT_AVAILABLE. */
    bool streamed;
    int64_t from_offset;
};
/* Whether the answer tells the follower to remove records, or to begin elsewhere. */
bool partition_fetched_cuts(const struct fetched *answer);
enum error_code partition_fetched(struct partition *p, const struct fetched *answer, int64_t now_ms,
                                  struct partition_effects *fx);

/* --- Facts --- */
/* Whether the ISR has fewer members than min.insync.replicas, or than there are replicas if these
 * are fewer. */
bool partition_is_under_min_isr(const struct partition *p);
/* Whether the ISR has just that many members: one more failure refuses writes with acks=all. */
bool partition_is_at_min_isr(const struct partition *p);
/* Whether every other member of the ISR has all records of this leader. Always true on a
 * follower. */
bool partition_is_replicated(const struct partition *p);
/* The end of what counts towards the high watermark: what is on disk or, with write.caching, what
 * is written. */
int64_t partition_durable_end_offset(const struct partition *p);
/* False on a new leader until its high watermark has reached the start of its own epoch. Until
 * then, records above it may be committed. */
bool partition_watermark_is_known(const struct partition *p);
enum partition_role partition_role(const struct partition *p);
int32_t partition_leader(const struct partition *p);
int32_t partition_leader_epoch(const struct partition *p);
int64_t partition_high_watermark(const struct partition *p);
struct log *partition_log(struct partition *p);
/* Takes the log out of the partition. The caller closes or deletes it, and then calls
 * partition_free(). */
struct log *partition_take_log(struct partition *p);
/* Replaces the partition's log by `log`, which has the same records in another folder. Returns the
 * old log, which the caller now owns. */
struct log *partition_change_log(struct partition *p, struct log *log);
