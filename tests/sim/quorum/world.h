/*
 * The quorum in one thread, driven by a seed. The real coord/quorum/ runs with libraft, SQLite and
 * snapshots on up to five nodes, over a simulated loop, clock, disk and network.
 *
 *   events.c   the queue of events of all nodes
 *   loop.c     libuv, the clocks and the system's randomness, as the quorum calls them
 *   disk.c     what libraft wrote, and what a crash leaves of it
 *   raft_io.c  libraft's interface to disk and network
 *   peers.c    the quorum's other connections: questions between nodes, forwarded commands
 *   members.c  nodes that start, die, pause and stop
 *   figure8.c  a sequence of events that random faults hardly ever produce
 *   changes.c  the leader dies while the voters change
 *   load.c     commands, and what their answers promise
 *   access.c   the same for users, ACLs and tokens
 *   check.c    the invariants
 *   run.c      one seed: its plan and its steps
 *
 * The seed is the whole input. Only one world exists at a time, because libuv's functions have no
 * argument for it.
 */
#pragma once

#include "coord/image/level.h"
#include "coord/quorum/quorum_internal.h"
#include "proto/base/mutant.h"
#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "tests/sim/journal.h"

constexpr int MEMBERS_MAX = 5;
constexpr int VOTERS = 3;
constexpr int STEP_MS = 10;
constexpr int FAULTS_UNTIL_MS = 12000;
constexpr int END_MS = 80000;

constexpr int COMMAND_TIMEOUT_MS = 1500;

/* The kind of callback that a process waits for, and still gets when it ends. */
enum owed { OWED_NOTHING, OWED_IO, OWED_WORK };

/* Something that happens on a node at a time. */
struct event {
    int64_t at_ms;
    uint64_t order;
    int node;
    int64_t life; /* which process of the node it is for; 0: the one that runs then */
    enum owed owed;
    /* Also frees the event. canceled: that process is gone or is ending. */
    void (*run)(struct event *e, bool canceled);
};

/* --- disk.c: the disk of one node's libraft --- */

struct stored_entry {
    raft_term term;
    enum raft_entry_type type;
    struct buffer data;
};

struct stored_snapshot {
    raft_index index; /* 0: none */
    raft_term term;
    struct buffer conf, data;
    raft_index conf_index;
};

/* An operation that is not done yet. A crash leaves a part of it, or nothing. */
struct disk_op {
    enum { OP_APPEND, OP_TRUNCATE, OP_INSTALL, OP_SNAPSHOT } kind;
    uint64_t number;
    raft_index index; /* of the first entry, or of the snapshot */
    unsigned trailing;
    bool fails; /* a truncation that fails silently */
    VEC(struct stored_entry) entries;
    struct stored_snapshot snapshot;
};

struct raft_disk {
    raft_term term;
    raft_id vote;
    raft_id synced_vote; /* differs from `vote` only with a mutant */
    raft_index start_index;
    VEC(struct stored_entry) entries;
    struct stored_snapshot snapshot;
    VEC(struct disk_op) ops;  /* under way, in order */
    raft_index next_index;    /* once `ops` are done */
    bool uncut;               /* a truncation failed: appends go after the old entries */
    VEC(struct log_cut) cuts; /* the file log.cuts */
    struct promises promises; /* the file log.promises */
    uint64_t number;
    int64_t busy_until_ms;
};

void disk_init(struct raft_disk *d);
void disk_deinit(struct raft_disk *d);
bool disk_is_empty(const struct raft_disk *d);
/* Takes ownership of op's memory. Returns the operation's number. */
uint64_t disk_begin(struct raft_disk *d, struct disk_op op);
void disk_finish(struct raft_disk *d, uint64_t number);
/* Keeps a random part of the pending operations, and drops the rest. */
void disk_crash(struct raft_disk *d, struct rng *r);
struct stored_entry disk_entry(const struct raft_entry *e);
struct stored_entry *disk_entry_at(struct raft_disk *d, raft_index index); /* NULL: not there */
/* Whether new entries follow the old entries that they should have replaced. */
bool disk_is_shifted(struct raft_disk *d);

/* --- Nodes --- */

struct member {
    int id;
    bool up, paused, stop_asked;
    bool dying; /* nothing that it does has an effect any more */
    int64_t life;
    int64_t resume_ms, start_ms;
    int drift; /* of its clock, in thousandths */
    /* Disk or network operations left until the node dies; 0: no limit. */
    int fuse;
    struct quorum *q;
    raft_io_tick_cb tick;
    raft_io_recv_cb recv;
    uint64_t tick_ms;
    int64_t applied_index; /* of the last command that it applied */
    struct transport *transport;
    /* state that survives a crash */
    struct raft_disk disk;
    struct quorum_marker marker;
    int64_t wiped_ms;
    int64_t lost_life; /* the process whose end loses the log; 0: none since it became a voter */
    /* load */
    int64_t broker_epoch, acked_ms;
    int waiting; /* commands without an answer */
};

struct quorum_plan {
    int members, snapshot_threshold, snapshot_trailing;
    int loss_percent, late_percent, late_ms, twice_percent, sync_ms;
    bool reorder; /* otherwise the messages on a link arrive in order */
    int drift;
    int crash_ms, inside_ms, power_ms, pause_ms, stop_ms, cut_ms, wipe_ms, alarm_ms;
    int fresh_percent; /* share of new leaders that die at once */
    int uncut_percent; /* share of truncations that fail */
    bool figure_8;
};

struct quorum_counters {
    int64_t acked, unknown, refused, repeated, leaders, crashes, inside, power_losses, pauses,
        clean_stops, wipes, snapshots, installs, truncated, uncut, shifted, applied, forwarded,
        figures_8, changes, simulated_ms;
};

/* The progress of the scenario in figure8.c. */
struct figure_8 {
    int stage, first, second;
    raft_index index; /* of the old entry */
    int64_t until_ms;
};

/* A change of the quorum's configuration; see changes.c. */
struct voter_change {
    int leader;       /* -1: no node is to die */
    int skip;         /* changes to let pass before the chosen one */
    raft_index seen;  /* the last change seen */
    raft_index index; /* the chosen change; 0: not seen yet */
    unsigned told;    /* the nodes that receive it, one bit each */
    int64_t kill_ms;
};

/* The entry and the state that every node must have at an index. */
struct agreed {
    uint32_t crc; /* of the entry; with its size */
    size_t size;
    uint64_t digest;
    bool known;
};

struct batch_seen {
    int32_t node_id;
    struct uuid incarnation;
    int64_t sequence;
};

constexpr int GRANTS = 24;

/* A user, an ACL or a delegation token. */
struct grant {
    int kind;
    char name[24];
    bool there;
    int64_t since_index;  /* from here on `there` has to hold; 0: it is not acknowledged */
    struct member *asked; /* NULL: no command is under way */
};

struct world {
    uint64_t seed;
    struct quorum_plan plan;
    struct rng net, faults, load, disk, cuts;
    struct grant grants[GRANTS];
    int grants_made;
    int64_t now_ms;
    uint64_t order;
    bool healing;
    VEC(struct event *) heap;
    struct member members[MEMBERS_MAX];
    struct figure_8 figure;
    struct voter_change change;
    int voters; /* the wanted number */
    int64_t cut_until[MEMBERS_MAX][MEMBERS_MAX], arrival[MEMBERS_MAX][MEMBERS_MAX];
    char folder[64];
    /* history, for the checks */
    VEC(struct agreed) log;
    VEC(raft_id) leader_of_term;
    VEC(struct batch_seen) batches; /* the last batch of each process */
    int64_t submitted_ms;           /* the latest submit time of a command in the log */
    int64_t offset;                 /* the last offset submitted by any group; it only grows */
    int64_t blocks;                 /* blocks of producer ids that the log gave out */
    VEC(int64_t) ids;               /* the first ids of the acknowledged blocks */
    int64_t healthy_since_ms;
    const char *ill;
    struct quorum_counters seen;
    char failure[FAILURE_SIZE];
};

extern struct world *world;
/* The node whose code is running; NULL: none. */
extern struct member *running;

void fail(const char *fmt, ...) PRINTF(1, 2);
void trace(const char *fmt, ...) PRINTF(1, 2);

/* run.c: pass() runs all events up to `until_ms`. come_to_rest() runs until the cluster was healthy
 * for a while and all nodes have caught up. It returns false if the seed failed. */
void pass(int64_t until_ms);
bool come_to_rest(int64_t end_ms);

/* events.c */
/* Schedules the event in `ms` from now. */
void event_post(struct event *e, int node, int64_t ms);
/* The same, but only for the node's current process. */
void event_post_life(struct event *e, struct member *m, int64_t ms);
/* Runs the next event, and then a turn of its node's loop. Returns false if no event is left. */
bool events_step(void);
/* Cancels the events of this kind that the node's process waits for. Returns their number. */
int events_cancel(const struct member *m, enum owed what);
void events_free(void);
/* Returns a message's delay in ms, for event_post(); -1: the message is lost. */
int64_t travel(int from, int to);
int member_at(const char *address); /* -1: no such node */
/* Call this before each disk or network operation of the running node. Returns false if the node
 * has died, so that the operation must have no effect. */
bool takes_effect(struct member *m);

/* loop.c: runs the pending work in the running node's loop. */
void loop_turn(struct member *m);
int64_t node_clock_ms(const struct member *m);

/* raft_io.c */
void raft_requests_done(struct raft *raft);
void commit_by_counting(struct member *m);

/* peers.c */
void peers_forward(void *arg, int32_t leader_id, int64_t sequence, struct slice batch);
bool peers_admit(struct member *m, raft_id from, raft_id to);

/* members.c */
void member_start(struct member *m);
void member_crash(struct member *m, bool wipe);
void member_ended(struct member *m); /* its quorum has closed */
void faults_step(void);
void faults_heal(void);
/* True if all voters have their logs, or became voters again after they lost them. */
bool may_lose_log(const struct member *m);

/* figure8.c: whether this node dies now; whether its start is held back; which entries a leader may
 * send. */
bool figure_8_kills(struct member *m);
bool figure_8_holds(const struct member *m);
void figure_8_keeps(const struct member *m, struct raft_append_entries *a);

/* changes.c: whether a leader's message reaches this node; runs the rounds of changes. */
bool change_is_told(const struct member *m, int to, const struct raft_append_entries *a);
void changes_run(void);

/* load.c */
void load_step(void);
void load_want_voters(struct member *m, int count);

/* access.c */
bool access_is_planned(uint64_t seed);
void access_step(struct member *m);

/* check.c */
void check_leads(struct member *m);
bool is_well(void);
bool have_caught_up(void);
void check_end(void);
