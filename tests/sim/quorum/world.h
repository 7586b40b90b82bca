/*
 * The quorum in one thread, from a seed: the real coord/quorum*.c with libraft, SQLite and
 * snapshots, on up to five nodes, over a simulated loop, clock, disk and network.
 *
 *   events.c   what happens when, and on which node
 *   loop.c     libuv, the clocks and the system's randomness, as the quorum calls them
 *   disk.c     what libraft wrote, and what a crash leaves of it
 *   raft_io.c  libraft's way to disk and network
 *   peers.c    the quorum's other connections: questions between nodes, forwarded commands
 *   members.c  nodes that start, die, stand still, stop
 *   figure8.c  a course of events that chance hardly ever draws
 *   changes.c  the voters change, and the leader dies meanwhile
 *   load.c     commands, and what their answers promise
 *   access.c   the same for users, ACLs and tokens
 *   check.c    what has to be true
 *   run.c      a seed: its faults and its course
 *
 * The seed is the whole input. One world at a time: libuv's functions know no other context.
 */
#pragma once

#include "coord/image/level.h"
#include "coord/quorum/quorum_internal.h"
#include "proto/base/mutant.h"
#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "tests/sim/journal.h"

#define MEMBERS_MAX     5
#define VOTERS          3
#define STEP_MS         10
#define FAULTS_UNTIL_MS 12000
#define END_MS          80000

#define COMMAND_TIMEOUT_MS 1500

/* What a process waits for, and is told at its end. */
enum owed { OWED_NOTHING, OWED_IO, OWED_WORK };

/* Something that happens on a node at a time. */
struct event {
    int64_t at_ms;
    uint64_t order;
    int node;
    int64_t life; /* the node's process that it is for; 0: whichever runs then */
    enum owed owed;
    /* Frees the event. canceled: that process is not there, or ends. */
    void (*run)(struct event *e, bool canceled);
};

/* --- disk.c: of one node's libraft --- */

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
    raft_index index; /* the first; the snapshot's */
    unsigned trailing;
    bool fails; /* a truncation, and nobody is told */
    VEC(struct stored_entry) entries;
    struct stored_snapshot snapshot;
};

struct raft_disk {
    raft_term term;
    raft_id vote;
    raft_id synced_vote; /* another one with a mutant only */
    raft_index start_index;
    VEC(struct stored_entry) entries;
    struct stored_snapshot snapshot;
    VEC(struct disk_op) ops; /* under way, in order */
    raft_index next_index;   /* once they are done */
    bool uncut;              /* a truncation failed: what is appended goes behind the old entries */
    VEC(struct log_cut) cuts; /* log.cuts */
    uint64_t number;
    int64_t busy_until_ms;
};

void disk_init(struct raft_disk *d);
void disk_deinit(struct raft_disk *d);
bool disk_is_empty(const struct raft_disk *d);
/* Takes what op owns. Its number. */
uint64_t disk_begin(struct raft_disk *d, struct disk_op op);
void disk_finish(struct raft_disk *d, uint64_t number);
/* What was under way: some of it is there, some is not. */
void disk_crash(struct raft_disk *d, struct rng *r);
struct stored_entry disk_entry(const struct raft_entry *e);
struct stored_entry *disk_entry_at(struct raft_disk *d, raft_index index); /* NULL: not there */
/* New entries are behind those that they should have replaced. */
bool disk_is_shifted(struct raft_disk *d);

/* --- Nodes --- */

struct member {
    int id;
    bool up, paused, stop_asked;
    bool dying; /* nothing that it does has an effect any more */
    int64_t life;
    int64_t resume_ms, start_ms, clock_ms; /* clock_ms: ahead of the others' */
    int drift;                             /* of its clock, in thousandths */
    int fuse;                              /* it dies at this operation of disk or network; 0 */
    struct quorum *q;
    raft_io_tick_cb tick;
    raft_io_recv_cb recv;
    uint64_t tick_ms;
    int64_t applied_index; /* of its last command */
    struct transport *transport;
    /* survives */
    struct raft_disk disk;
    struct quorum_marker marker;
    int64_t wiped_ms;
    int64_t lost_life; /* whose end takes the log with it; 0: none since it votes */
    /* load */
    int64_t broker_epoch, acked_ms;
    int waiting; /* commands without an answer */
};

struct quorum_plan {
    int members, snapshot_threshold, snapshot_trailing;
    int loss_percent, late_percent, late_ms, twice_percent, sync_ms;
    bool reorder; /* else messages on a link come in order */
    int drift;
    int crash_ms, inside_ms, power_ms, pause_ms, stop_ms, cut_ms, wipe_ms, alarm_ms;
    int fresh_percent; /* of new leaders die at once */
    int uncut_percent; /* of truncations fail */
    bool figure_8;
};

struct quorum_counters {
    int64_t acked, unknown, refused, repeated, leaders, crashes, inside, power_losses, pauses,
        clean_stops, wipes, snapshots, installs, truncated, uncut, shifted, applied, forwarded,
        figures_8, changes, simulated_ms;
};

/* How far that goes; figure8.c. */
struct figure_8 {
    int stage, first, second;
    raft_index index; /* of the old entry */
    int64_t until_ms;
};

/* One of the quorum's configuration; changes.c. */
struct voter_change {
    int leader;       /* -1: no node is to die */
    int skip;         /* so many changes pass before the one that counts */
    raft_index seen;  /* the last change */
    raft_index index; /* the one that counts, 0: not yet */
    unsigned told;    /* bits of the nodes that get it */
    int64_t kill_ms;
};

/* What every node has to come to at an index. */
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

#define GRANTS 24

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
    int voters; /* wanted */
    int64_t cut_until[MEMBERS_MAX][MEMBERS_MAX], arrival[MEMBERS_MAX][MEMBERS_MAX];
    char folder[64];
    /* what is known for ever */
    VEC(struct agreed) log;
    VEC(raft_id) leader_of_term;
    VEC(struct batch_seen) batches; /* last one of each process */
    int64_t submitted_ms;           /* the latest command in the log */
    int64_t offset;                 /* of the groups' commits: it only grows */
    int64_t blocks;                 /* of producer ids, that the log gave out */
    VEC(int64_t) ids;               /* acknowledged */
    int64_t healthy_since_ms;
    const char *ill;
    struct quorum_counters seen;
    char failure[FAILURE_SIZE];
};

extern struct world *world;
/* Whose code runs; NULL: nobody's. */
extern struct member *running;

void fail(const char *fmt, ...) PRINTF(1, 2);
void trace(const char *fmt, ...) PRINTF(1, 2);

/* run.c: everything up to `until_ms`; until the cluster was well for a while, and then until all
 * have what was committed. false: it failed. */
void pass(int64_t until_ms);
bool come_to_rest(int64_t end_ms);

/* events.c */
/* In ms from now. */
void event_post(struct event *e, int node, int64_t ms);
/* For the present process of this node. */
void event_post_life(struct event *e, struct member *m, int64_t ms);
/* The next one is due: run it, and let its node do what follows. false: none is left. */
bool events_step(void);
/* What the node's process still waits for is canceled: how much that was. */
int events_cancel(const struct member *m, enum owed what);
void events_free(void);
/* Until when a message takes, as event_post() wants it; -1: it is lost. */
int64_t travel(int from, int to);
int member_at(const char *address); /* -1: nobody */
/* An operation of the running node that has an effect on disk or network; false: it died before. */
bool takes_effect(struct member *m);

/* loop.c: what waits in the running node's loop runs. */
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
void member_ended(struct member *m); /* by itself */
void faults_step(void);
void faults_heal(void);
/* No voter has lost its log, but for those that were taken in again. */
bool may_lose_log(const struct member *m);

/* figure8.c: whether this node dies now, or does not start yet; what a leader sends of this. */
bool figure_8_kills(struct member *m);
bool figure_8_holds(const struct member *m);
void figure_8_keeps(const struct member *m, struct raft_append_entries *a);

/* changes.c: whether a leader's message reaches this node; the rounds. */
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
