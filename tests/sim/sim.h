/*
 * A cluster in one thread, driven by a seed. The real partition, ISR and log code, controller and
 * metadata state machine run over a simulated disk, network, clock and quorum.
 *
 *   plan.c    the seed's parameters: sizes, timeouts, which faults happen and how often
 *   net.c     messages: lost, late, stalled and cut links
 *   quorum.c  the metadata log: one order of commands; every node applies it at its own pace
 *   node.c    a simulated node; node.h lists its other files
 *   harm.c    what disks lose while their nodes are down
 *   client.c  producers, a consumer; group.c: a group that commits offsets
 *   txn/      transactions, in sim_txn
 *   check.c   the invariants
 *   sim.c     faults, and the main loop
 *
 * The seed is the whole input: nothing depends on other randomness, real time or memory addresses.
 */
#pragma once

#include "coord/controller/clocks.h"
#include "coord/controller/controller.h"
#include "coord/image/level.h"
#include "coord/metadata/metadata.h"
#include "proto/base/mutant.h"
#include "proto/base/vec.h"
#include "replication/partition/partition_retention.h"
#include "replication/replicas/node_clock.h"
#include "tests/sim/disk.h"
#include "tests/sim/folder.h"
#include "tests/sim/journal.h"
#include "tests/sim/txn/txn.h"

constexpr int NODES_MAX = 4;
constexpr int REPLICAS = 3;
constexpr int PARTITIONS_MAX = TXN_PARTITIONS_MAX;
constexpr int PRODUCERS = 3; /* at most; see producers_count() */
constexpr int WINDOW_MAX = 4;
constexpr int CONTROLLER = -1;
constexpr int CLIENT = -2;
constexpr int ENDPOINTS = NODES_MAX + 2; /* index: endpoint + 2 */
constexpr int FAULTS_UNTIL_MS = 15000;
constexpr int END_MS = 30000;
#define TOPIC "t"
#define GROUP "g"
constexpr int LOOSE_ID = 1000000000;      /* timestamps of acks=1 records begin here */
constexpr int TXN_RECORD_ID = 2000000000; /* the same for transactional records */
constexpr int64_t MARKER_ID = 3000000000; /* the same for markers */
constexpr int RESULTS_MAX = 16;
constexpr int LEADER_EPOCHS = 8192;

enum fault {
    FAULT_CRASH,        /* a node crashes between two events */
    FAULT_CRASH_INSIDE, /* a node crashes in the middle of an event, after some disk operations */
    FAULT_POWER,        /* all nodes crash */
    FAULT_WIPE,         /* a node comes back with an empty disk */
    FAULT_PAUSE,        /* a node pauses */
    FAULT_STOP,         /* a clean stop */
    FAULT_CUT,          /* a link loses its messages, in one or both directions */
    FAULT_STALL,        /* a link holds its messages in one direction, then delivers them all */
    FAULT_FULL,         /* a disk is full */
    FAULT_SYNC,         /* a sync fails */
    FAULT_ERROR,        /* any one operation of a disk fails */
    FAULT_HARM,         /* a disk loses a part of its synced data while its node is down */
    FAULT_CONTROLLER,   /* the active controller is replaced; uncommitted commands may be lost */
    FAULT_SLOW,         /* a node's disk and links are slow */
    FAULT_MOVE,         /* a partition moves: one node is drained, another gets its replica */
    FAULT_ELECT,        /* the preferred leader changes, and is elected */
    FAULT_MIN_ISR,      /* min.insync.replicas changes */
    FAULT_DELETE,       /* records are deleted */
    FAULT_CLOCK,        /* a node's wall clock jumps; a restart resets it */
    FAULT_KINDS
};

struct message;
struct sim;

/* The parameters of a seed; see plan.c. */
enum fetching {
    FETCH_STREAMS,  /* the real fetcher and sender, as in every cluster of today (sessions.h) */
    FETCH_SESSIONS, /* the real fetcher, without a stream */
    FETCH_SINGLY,   /* one request for each partition, as from an old follower (fetch.c) */
};

struct plan {
    int nodes;
    int partitions;
    int min_isr;
    int window;         /* requests in flight of a producer */
    int quiet_ms;       /* producers pause and run in turns of this length; 0: they never pause */
    bool write_caching; /* a crash loses acknowledged data, so only one node crashes at a time */
    int64_t session_ms, lag_ms, flush_ms;
    int loss_percent, late_percent, late_ms;
    int provoke_percent; /* chance of a fault at a critical moment; see provoke() */
    /* The mean time between two faults; 0: never. For FAULT_HARM it is no time: one in this many
     * crashes or stops damages the disk. */
    int every_ms[FAULT_KINDS];
    enum fetching fetching;
    bool late_repeats; /* a session's repeated answers come long after the first */
    bool txns;
    bool batches_overlap;
    int32_t txn_timeout_ms;
    int16_t txn_epoch; /* the producers' first epoch; 0: they are new */
    /* Runs a fixed course of faults, a step each millisecond, until it returns true. Such a run may
     * lose nothing, and gets no operator's help. NULL: the faults end at FAULTS_UNTIL_MS. */
    bool (*script)(struct sim *s);
    /* For health.c; both may be NULL. */
    void (*step)(struct sim *s); /* each millisecond until the faults end */
    void (*measure)(struct sim *s, int n, struct message *hello);
    bool one_harm;   /* there is no other fault, so a demoted leader has the time to hand over */
    int64_t more_ms; /* the cluster may need so much longer than END_MS to be well again */
};

enum message_kind {
    MSG_FETCH,
    MSG_FETCHED,
    MSG_PRODUCE,
    MSG_PRODUCED,
    MSG_FLUSH,
    MSG_HELLO,
    MSG_WELCOME,
    MSG_BATCH, /* commands for the metadata log */
    MSG_ENTRY, /* the next entry of that log */
    MSG_IMAGE, /* from a node's quorum to its partitions */
    MSG_COMMIT,
    MSG_COMMITTED,
    MSG_PRODUCER_ID,
    MSG_TXN_ASK, /* a client inits its producer, commits offsets or ends a transaction */
    MSG_TXN_TOLD,
    MSG_TXN_PRODUCE,
    MSG_TXN_PRODUCED,
    MSG_MARKER,
    MSG_MARKED,
    MSG_SESSION_FETCH,
    MSG_SESSION_FETCHED
};

struct txn_request {
    enum command_kind what;
    int64_t producer_id;
    int16_t epoch;
    bool commit;
    int8_t version;
    int32_t coordinator_epoch;
};

/* A group's offset. */
struct committed {
    int64_t offset; /* -1: none */
    int64_t time_ms;
};

struct batch_results {
    int64_t sequence; /* -1: the batch is another node's */
    int count;
    enum error_code codes[RESULTS_MAX];
    int64_t values[RESULTS_MAX];
    int16_t epochs[RESULTS_MAX]; /* of a transaction's producer */
};

struct message {
    int64_t at_ms;
    uint64_t order;
    enum message_kind kind;
    int from, to;        /* node, CONTROLLER, CLIENT */
    int64_t incarnation; /* of the receiving node; the message is dropped if that one is gone */
    int64_t from_incarnation;
    int64_t id;
    int index; /* of the partition */
    enum error_code err;
    int64_t offset, end_offset;
    int16_t acks;
    int producer;
    struct follower_fetch fetch;
    bool window_is_full; /* the leader answers `fetch` without records */
    struct fetched fetched;
    int32_t session_id;
    bool goes_on, repeated; /* of a stream's answer: more may follow; it is a late copy */
    struct read_end end;    /* of its records */
    struct message *parts[PARTITIONS_MAX]; /* of a session's answer; owned */
    struct buffer bytes;
    struct log_flush flush;
    struct controller_hello hello;
    struct image_endpoint endpoint;
    struct health_folder folder;
    struct health_link links[NODES_MAX];
    struct controller_answer answer;
    struct clock_vote time; /* a hello has only wall_ms */
    struct image *img;      /* holds a reference */
    struct batch_results results;
    struct txn_request txn;
    int64_t taken_ms[RESULTS_MAX]; /* when the node took each command of a batch */
    struct txn_view txns[TXN_IDS];
    struct committed committed;
};

/* A command on its way from a node into the metadata log. */
struct queued {
    struct buffer command;
    enum command_kind kind;
    int64_t since_ms;
    int64_t sequence, sent_ms; /* of its batch; 0: it is in none yet */
    bool timed_out;
    struct isr_proposal proposal;
    int64_t id; /* of the client's request that waits for it */
    int producer;
    struct message *held; /* a batch that waits for it; owned */
};

/* A produce request that waits at its leader. */
struct parked {
    int32_t leader_epoch;
    int64_t base_offset, end_offset;
    int64_t id;
    int producer;
    enum message_kind answer;
    int to; /* the endpoint that waits */
};

/* What a node has of a partition. */
struct replica {
    int node, index;
    bool hosts, leaving; /* the node hosts this replica; the replica has moved away */
    struct partition *partition;
    bool flushing;
    bool settled;       /* a broker would give it no more ticks */
    bool offline;       /* its log failed or could not be opened, and the process still runs */
    int64_t told_ms;    /* when it last reported about itself */
    int32_t told_epoch; /* the partition epoch of that time */
    bool reported_all;  /* it had all promised records when it last reported its log */
    int64_t tried_ms;
    bool renewed;        /* it was deleted or started over, and no checkpoint records that yet */
    struct disk *before; /* a copy of the disk from before the damage; NULL: not damaged */
    VEC(struct parked) parked;
    int64_t fetch_id[NODES_MAX], fetch_sent_ms[NODES_MAX]; /* by leader; 0: none under way */
};

struct node {
    bool up, paused, stopping, full;
    int64_t slow_until_ms;
    int64_t resume_ms, start_ms, up_ms, full_until_ms, stop_by_ms;
    int64_t incarnation;
    int64_t broker_epoch; /* -1: not registered */
    int64_t former_epoch; /* the broker epoch of an earlier incarnation */
    struct disk *disk;
    struct fs fs;
    struct folder *folder;         /* NULL: the node is down */
    struct journaling *journaling; /* NULL: this process has begun no journal */
    struct replica replicas[PARTITIONS_MAX];
    struct peer *peers[NODES_MAX]; /* sessions.c */
    int64_t hello_ms;
    int64_t recall; /* of the last answer to a hello */
    bool lossy;     /* it may have lost data, and is not in sync again yet */
    bool new_disk;  /* it started with an empty disk, and still misses logs */
    bool scrubs;    /* its next start reads all batches, as first reads and the scrubber do */
    bool reported;  /* the metadata knows what it found at its start */
    int64_t wall_ahead_ms;
    struct node_clock clock;
    bool heard_true_time; /* the first majority that it heard since its start was right */
    int64_t clean_epoch;  /* broker epoch of the clean stop found at this start; -1: none */
    int64_t stop_epoch;   /* broker epoch that it will record if it stops cleanly */
    struct disk *image;   /* a copy of its disk, made when it was down; NULL: none */
    /* quorum */
    VEC(struct queued) queue;
    int64_t sequence;
    int64_t applied_index;
    struct image *applied; /* the image that its quorum has applied */
    struct image *wired;   /* the image that its partitions use; NULL: not registered yet */
    int64_t entry_at_ms;   /* arrival time of the last entry sent to it */
    int64_t next_producer_id, producer_ids_end;
    /* as coordinator */
    struct txn_view txns[TXN_IDS];
    struct txn_coordinator txn_coordinator;
    struct committed committed;
};

/* A record that is sent until it is acknowledged. */
struct sending {
    bool busy;
    int64_t id;
    int32_t sequence;
    int64_t sent_ms;
};

struct producer {
    int64_t producer_id; /* -1: has none */
    int64_t asked_ms;
    int32_t next_sequence;
    struct sending window[WINDOW_MAX];
    int leader;          /* the node that it is connected to */
    int64_t incarnation; /* of that node */
    bool broken;
    int64_t retry_ms;      /* when to reconnect */
    int64_t arrival_ms;    /* of the last request on the connection */
    int32_t last_sequence; /* the largest acknowledged sequence, and its offset */
    int64_t last_offset;
};

struct proposed {
    struct buffer batch;
    int from;
    int64_t incarnation, sequence;
    int64_t commit_ms;
    int64_t taken_ms[RESULTS_MAX]; /* when the node took each command */
};

struct counters {
    int64_t acked, duplicates, truncations, shrinks, expansions, elections, crashes, inside,
        power_losses, wipes, lost_bytes, refused_under_min, refused_after_append, fenced_fetches,
        stale_broker_fetches, refused_proposals, eligible_leaders, clean_stops, committed, reads,
        sync_failures, full_disks, controllers, deletes, slow_nodes, moved, clock_jumps, old_disks,
        offline, harmed, anew, put_back, errors, by_logs, outsiders, journaled, drains,
        simulated_ms, committed_txns, aborted_txns, timed_out_txns, txn_offsets, wide_txns, copies,
        renewed_ids, late_decisions; /* the last eight counters belong to sim_txn only */
};

/* What clients were promised about a partition, and what they know of it. */
struct promises {
    int believed_leader;
    int64_t read_offset;
    int64_t delete_offset, deleted_to; /* deletion was requested up to here; confirmed up to here */
    VEC(int64_t) truth;                /* record at each offset, -1: not known */
    int64_t acked_ms;                  /* last acknowledgement */
    int64_t served_watermark;
    int64_t served_stable;          /* last stable offset */
    int64_t seen_stable, stable_ms; /* last stable offset seen on any leader; when it last grew */
    int32_t leader_of_epoch[LEADER_EPOCHS];
    struct unseen {
        int32_t epoch;
        int64_t offset;
        int64_t ends[NODES_MAX]; /* of the members that were away */
    } unseen; /* an election found no records of earlier epochs from this offset on */
};

/* A producer's record. */
struct acked {
    int index;
    int64_t offset; /* -1: not acknowledged */
};

struct sim {
    uint64_t seed;
    struct plan plan;
    struct rng net, faults, load, txn;
    int64_t now_ms;
    uint64_t order;
    bool healing;
    int64_t healing_ms;  /* when the faults ended */
    bool beyond_promise; /* records were lost that no running node had; the run ends */
    VEC(struct message *) messages;
    VEC(int) provoked; /* pairs of nodes */
    int64_t cut_until[ENDPOINTS][ENDPOINTS], stalled_until[ENDPOINTS][ENDPOINTS];
    struct node nodes[NODES_MAX];
    /* quorum */
    struct metadata *metadata;
    struct image *img; /* committed */
    int64_t index;
    VEC(struct proposed) pipeline;
    struct controller *controller;
    struct clocks clocks;
    bool all_clocks_jumped;
    bool stamps_may_be_late; /* a node stored a time without knowing the true one */
    bool controller_down;
    int64_t controller_back_ms, controller_term, controller_sequence;
    uint64_t connections;
    struct committed committed; /* of the group, in the log */
    /* clients */
    struct producer producers[PRODUCERS];
    int64_t next_record; /* ids of the producers' records */
    int64_t next_loose;
    int64_t commit_id, commit_offset, commit_sent_ms; /* the offset commit in flight */
    int64_t commit_acked;
    int believed_coordinator;
    struct txn_client txn_clients[TXN_IDS];
    struct txn_view txns[TXN_IDS]; /* committed */
    struct txn_opened txn_opened[TXN_IDS];
    struct txn_decider txn_deciders[TXN_IDS];
    VEC(struct txn_record) txn_records;
    VEC(struct decision) decisions;
    VEC(struct txn_commit) txn_commits;
    int64_t decided_ms[TXN_IDS]; /* when a transaction last ended */
    /* what was promised */
    struct promises promises[PARTITIONS_MAX];
    VEC(struct acked) acked; /* by record */
    int64_t commit_acked_ms;
    VEC(int64_t) producer_ids;
    int64_t healthy_since_ms;
    const char *ill; /* why the last health check failed */
    struct counters seen;
    char failure[FAILURE_SIZE];
};

static inline int producers_count(const struct sim *s)
{
    return MAX(2, s->plan.partitions);
}

/* Returns true if every invariant held. */
bool sim_run(struct sim *s, uint64_t seed, const struct plan *plan);

void fail(struct sim *s, const char *fmt, ...) PRINTF(2, 3);
/* Adds a line to the journal. */
void trace(const struct sim *s, const char *fmt, ...) PRINTF(2, 3);

/* plan.c */
void plan_draw(struct plan *plan, uint64_t seed, bool txns);
void plan_draw_fetching(struct plan *p, uint64_t seed);
void plan_print(const struct plan *plan);

/* net.c */
struct message *message_new(enum message_kind kind, int from, int to);
void message_free(struct message *m);
void post(struct sim *s, struct message *m); /* takes ownership of m */
/* Returns the next message that is due, or NULL. The caller frees it. */
struct message *next_message(struct sim *s);
bool link_cut(const struct sim *s, int from, int to);
/* Drops the messages that `node` posted since `order`, because it died before it sent them. */
void unsend(struct sim *s, int node, uint64_t order);

/* sim.c: marks a good moment for a fault. Node n has just changed its role, proposed an ISR or
 * truncated its log, and this concerns node `other`. */
void provoke(struct sim *s, int n, int other);
/* A node has just deleted its replica. Sometimes the operator moves the replica back at once. */
void operator_undo(struct sim *s, const struct replica *r);
/* Whether the node may crash now, and whether it may lose its disk; see plan.c. */
bool may_crash(const struct sim *s, int n);
bool may_lose(const struct sim *s, int n);

/* quorum.c */
void quorum_init(struct sim *s);
void quorum_deinit(struct sim *s);
void quorum_step(struct sim *s);
void quorum_hello(struct sim *s, const struct message *m);
void quorum_batch(struct sim *s, struct message *m);
void quorum_node_died(struct sim *s, int n, uint64_t connection);
void quorum_replace_controller(struct sim *s);
/* Proposes an operator's command directly, without a node's queue. */
void quorum_command(struct sim *s, struct buffer *command);
/* A partition in the committed state; NULL: not created yet. */
const struct image_partition *committed_partition(const struct sim *s, int index);
const struct image_topic *committed_topic(const struct sim *s);
/* Sends the latest image to a node that starts. */
void quorum_catch_up(struct sim *s, int n);

/* node.c */
void node_start(struct sim *s, int n);
void node_crash(struct sim *s, int n, bool wipe);
/* A crash costs the node records only with write.caching. */
void node_mark_crash(struct sim *s, int n);
void node_step(struct sim *s, int n);
void node_take(struct sim *s, int n, struct message *m);
uint64_t node_connection(const struct sim *s, int n);
/* Whether the node's current incarnation is registered in the image. */
bool node_registered(const struct sim *s, int n, const struct image *img);

/* handover.c */
/* Stops the appends of a node that stops. Returns whether its followers have all. */
bool node_has_handed_over(struct sim *s, int n);
void check_handover(struct sim *s, int index, const struct image_partition *old);

/* clocks.c */
struct age node_age(struct sim *s, int n);
void clock_start(struct sim *s, int n);
void clock_jump(struct sim *s, int n);
/* The controller's answer to the time in a hello. */
struct clock_vote clock_hello(struct sim *s, const struct message *hello);
void clock_welcome(struct sim *s, int n, struct clock_vote vote);

/* submit.c: queues a command for the metadata log, and takes ownership of its bytes. */
struct queued *node_submit(struct sim *s, int n, enum command_kind kind, struct buffer *command);

/* produce.c */
/* Appends as the leader. With acks=all, a message of kind `answer` is sent after replication. */
enum error_code node_append(struct sim *s, int n, struct message *m, enum message_kind answer);
void produce_take(struct sim *s, int n, struct message *m);

/* client.c */
void client_init(struct sim *s);
void client_step(struct sim *s);
void client_take(struct sim *s, const struct message *m);
void producer_id_take(struct sim *s, int n, const struct message *m);
void producer_id_answer(struct sim *s, int n, int64_t id);

/* group.c */
void group_init(struct sim *s);
void group_step(struct sim *s);
void group_committed(struct sim *s, const struct message *m);
/* The coordinator's side. */
void commit_take(struct sim *s, int n, const struct message *m);
void commit_answer(struct sim *s, int n, int64_t id, enum error_code err);
void group_expire(struct sim *s, int n);
/* Checks that an offset with this commit time neither expires early nor stays forever. */
void group_check_stamp(struct sim *s, int64_t commit_time_ms);

/* check.c */
void check_always(struct sim *s, int index);   /* cheap: runs after every message */
void check_replicas(struct sim *s, int index); /* reads every log of the partition */
void check_image(struct sim *s, const struct image *before);
/* In reports.c: a partition may have got a leader. */
void check_election(struct sim *s, int index, const struct image_partition *old);
/* Whether the replica has all records that were acknowledged or read. */
bool holds_promises(struct sim *s, const struct replica *r);
void check_leads(struct sim *s, const struct replica *r);
/* Ends the run if a replaced leader commits what no running node had at the election. */
void check_commit(struct sim *s, const struct replica *r, const struct parked *w);
void check_acked(struct sim *s, int64_t id, int64_t offset);
void check_read(struct sim *s, const struct replica *r);
void check_end(struct sim *s, int index);
bool is_healthy(struct sim *s);
/* Reads batches from `offset` on. */
bool read_from(struct sim *s, const struct replica *r, int64_t offset, int64_t end,
               struct buffer *bytes);
/* Returns the committed leader's replica, or NULL unless it leads already and knows its high
 * watermark. */
struct replica *leading_replica(struct sim *s, int index);
