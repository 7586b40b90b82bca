/*
 * Consumer groups in one thread, from a seed: the real group_consumer.c with its assignor, and the
 * real metadata state machine that keeps the group's state and its offsets, over coordinators that
 * die and move, members that come, go and stand still, and a network that loses and delays.
 *
 *   log.c          the metadata log, and how far each node has heard of it
 *   coordinator.c  what broker/coordinators/groups.c does around one group
 *   member.c       a client: it gives up before it takes, and commits what it has read
 *   classic.c      both sides of the classic protocol, in half of the seeds
 *   run.c          a seed: its faults, its course, and what has to be true at the end
 *
 * The seed is the whole input.
 */
#pragma once

#include "coord/groups/group_classic.h"
#include "coord/groups/group_consumer.h"
#include "coord/image/level.h"
#include "coord/metadata/metadata.h"
#include "proto/base/mutant.h"
#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "tests/sim/journal.h"

#define NODES           3
#define MEMBERS         5
#define PARTITIONS      6
#define OTHERS_MAX      (2 * MEMBERS) /* with those that went a moment ago */
#define NAME_SIZE       64
#define GROUP           "g"
#define TOPIC           "t"
#define SESSION_MS      600
#define HEARTBEAT_MS    60
#define REBALANCE_MS    5000
#define FAULTS_UNTIL_MS 12000
#define END_MS          25000

enum letter_kind { LETTER_HEARTBEAT, LETTER_COMMIT, LETTER_FETCH, LETTER_JOIN, LETTER_SYNC };

/* A request of a member, and then its answer. */
struct letter {
    int64_t at_ms;
    uint64_t order;
    enum letter_kind kind;
    bool answer;
    int member, node;
    char name[NAME_SIZE]; /* of the member as it was when it wrote this */
    int64_t life, node_life;
    int64_t id; /* the member waits for this one */
    int32_t epoch;
    uint32_t owned; /* partitions, a bit each */
    bool whole;     /* a heartbeat with all that it may say */
    bool told;      /* the answer says what to have: `owned` */
    int partition;
    int64_t offset;
    char others[OTHERS_MAX][NAME_SIZE]; /* classic: to whom the leader gives something */
    int others_count;
    enum error_code err;
};

/* The state after an entry of the log. */
struct entry {
    struct image *img;
    struct buffer group; /* its blob; empty: none */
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
    struct letter *waits; /* a commit; owned */
};

struct node {
    bool up;
    int64_t life, start_ms, applied, applied_ms;
    /* the group, while this node speaks for it */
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
    uint32_t has, wanted; /* what it reads; what it was told to have */
    int64_t position[PARTITIONS], committed[PARTITIONS];
    int64_t beat_id, beat_ms;
    bool failed;                    /* the last heartbeat */
    int64_t beat_sent_ms, heard_ms; /* of the last heartbeat; of the last one with a good answer */
    bool joining;    /* classic: from the moment when it has to, until it is told what to read */
    int32_t synced;  /* likewise: its last generation that began */
    int64_t sent_ms; /* likewise: its last other request */
    int64_t other_id, other_ms; /* a commit or a fetch under way */
    int coordinator;            /* as it believes */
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
/* Takes the command. */
void log_submit(struct world *w, struct written what);
void log_step(struct world *w);
/* What this node knows. */
const struct entry *log_known(const struct world *w, int n);
void log_fence(struct world *w, int n, bool fenced);
/* NULL: not created yet. */
const struct image_topic *topic_of(const struct image *img);

/* coordinator.c */
void node_die(struct world *w, int n);
void node_step(struct world *w, int n);
void node_take(struct world *w, struct letter *l); /* takes it */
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
