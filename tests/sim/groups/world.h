/*
 * Consumer groups in one thread, driven by a seed. The real code is group_consumer.c with its
 * assignor, and the metadata state machine that keeps the group's state and offsets. Coordinators
 * die and move. Members join, leave and pause. The network loses and delays messages.
 *
 *   log.c          the metadata log, and how far each node has applied it
 *   coordinator.c  what broker/core/coordinators/groups.c does around one group
 *   member.c       a client: it gives up partitions before it takes others, and commits offsets
 *   classic.c      both sides of the classic protocol, in half of the seeds
 *   run.c          one seed: its faults, its steps and the final check
 *
 * The seed is the whole input.
 */
#pragma once

#include "coord/groups/classic/group_classic.h"
#include "coord/groups/consumer/group_consumer.h"
#include "coord/image/level.h"
#include "coord/metadata/metadata.h"
#include "proto/base/mutant.h"
#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "tests/sim/journal.h"

constexpr int NODES = 3;
constexpr int MEMBERS = 5;
constexpr int PARTITIONS = 6;
constexpr int OTHERS_MAX = 2 * MEMBERS; /* includes members that have just left */
constexpr int NAME_SIZE = 64;
#define GROUP "g"
#define TOPIC "t"
constexpr int SESSION_MS = 600;
constexpr int HEARTBEAT_MS = 60;
constexpr int REBALANCE_MS = 5000;
constexpr int FAULTS_UNTIL_MS = 12000;
constexpr int END_MS = 25000;

enum letter_kind { LETTER_HEARTBEAT, LETTER_COMMIT, LETTER_FETCH, LETTER_JOIN, LETTER_SYNC };

/* A request of a member, and then its answer. */
struct letter {
    int64_t at_ms;
    uint64_t order;
    enum letter_kind kind;
    bool answer;
    int member, node;
    char name[NAME_SIZE]; /* the member id when the request was sent */
    int64_t life, node_life;
    int64_t id; /* matches the answer to its request */
    int32_t epoch;
    uint32_t owned; /* partitions, one bit each */
    bool whole;     /* a full heartbeat, with all optional fields */
    bool told;      /* the answer has an assignment, in `owned` */
    int partition;
    int64_t offset;
    char others[OTHERS_MAX][NAME_SIZE]; /* classic: the members that the leader assigns to */
    int others_count;
    enum error_code err;
};

/* The state after an entry of the log. */
struct entry {
    struct image *img;
    struct buffer group; /* the group's encoded state; empty: none */
    int64_t offsets[PARTITIONS];
};

/* A command on its way into the log. */
struct written {
    int64_t at_ms;
    struct buffer command;
    int node;
    int64_t life;
    int32_t slot_epoch;
    uint64_t number;      /* of the group's write */
    struct letter *waits; /* the commit request that waits for it; owned */
};

struct node {
    bool up;
    int64_t life, start_ms, applied, applied_ms;
    /* the group, while this node coordinates it */
    int32_t slot_epoch;
    bool ours, settled, loaded;
    int64_t moved_index;
    struct group_consumer g;
    struct group_classic classic;
    int committing;
};

struct member {
    bool up;
    char name[NAME_SIZE];
    int64_t life, start_ms, still_until_ms;
    int32_t epoch;
    uint32_t has, wanted; /* partitions that it reads; its assignment */
    int64_t position[PARTITIONS], committed[PARTITIONS];
    int64_t beat_id, beat_ms;
    bool failed;                    /* the last heartbeat got an error */
    int64_t beat_sent_ms, heard_ms; /* send times: last heartbeat; last successful one */
    bool joining;                   /* classic: it must rejoin and has no new assignment yet */
    int32_t synced;                 /* classic: the last generation that it synced */
    int64_t sent_ms;                /* classic: when it sent its last JoinGroup or SyncGroup */
    int64_t other_id, other_ms; /* the request in flight, other than a heartbeat; its deadline */
    int coordinator;            /* the node that it believes to be the coordinator */
};

struct group_plan {
    int loss_percent, late_percent, late_ms, lag_ms;
    int crash_ms, leave_ms, still_ms, fence_ms;
    bool classic;
};

struct group_counters {
    int64_t beats, taken, revoked, commits, refused, moves, crashes, fenced, stills, generations,
        simulated_ms;
};

struct world {
    struct group_plan plan;
    struct rng rng;
    int64_t now_ms;
    uint64_t order;
    bool healing;
    struct metadata *metadata;
    VEC(struct entry) log;
    VEC(struct written) writes;
    int64_t sequence;
    struct node nodes[NODES];
    struct member members[MEMBERS];
    VEC(struct letter *) letters;
    struct group_counters seen;
    char failure[FAILURE_SIZE];
};

void fail(struct world *w, const char *fmt, ...) PRINTF(2, 3);
void trace(const struct world *w, const char *fmt, ...) PRINTF(2, 3);
bool strikes(struct world *w, int every_ms);

/* log.c */
void log_begin(struct world *w);
void log_end(struct world *w);
/* Takes ownership of the command. */
void log_submit(struct world *w, struct written what);
void log_step(struct world *w);
/* The last entry that this node has applied. */
const struct entry *log_known(const struct world *w, int n);
void log_fence(struct world *w, int n, bool fenced);
/* NULL: not created yet. */
const struct image_topic *topic_of(const struct image *img);

/* coordinator.c */
void node_die(struct world *w, int n);
void node_step(struct world *w, int n);
void node_take(struct world *w, struct letter *l); /* takes ownership of l */
/* The outcome of a write of this node. */
void node_written(struct world *w, const struct written *what, enum error_code err);
void letter_send(struct world *w, struct letter *l);

/* classic.c */
struct group_config classic_config(void);
void classic_reply(struct letter *l, const struct group_reply *r);
/* false: the answer is among the effects, now or later. */
bool classic_request(struct world *w, struct letter *l, struct group_effects *fx);
void classic_work(struct world *w, int i);
void classic_take(struct world *w, const struct letter *l);

/* member.c */
struct letter *letter_new(struct world *w, int i, enum letter_kind kind);
void member_reads(struct world *w, int i, int partition);
void member_beats(struct world *w, int i);
void member_asks(struct world *w, int i, enum letter_kind kind, int partition);
void member_step(struct world *w, int i);
void member_take(struct world *w, const struct letter *l);
