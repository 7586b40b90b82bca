/*
 * One consumer group of the classic protocol (JoinGroup, SyncGroup, Heartbeat, LeaveGroup). Pure.
 *
 *            join                   all joined, or too late         leader's assignment is durable
 *   EMPTY ---------> PREPARING ------------------> COMPLETING -----------------> STABLE
 *     ^              |   ^  ^                          |                           |
 *     +- none is left+   |  +--- join, leave, expiry --+                           |
 *                        +------------------ join, leave, expiry ------------------+
 *
 * Each event comes with now_ms (monotonic). What the caller has to do comes out in struct
 * group_effects: answers to requests that wait, and a write of the group's durable state.
 * group_classic_deadline() gives the time of the next tick. Each write has a number, and its result
 * comes back with group_classic_persisted(). The code here calls nothing back, so a simulation can
 * run it.
 *
 * The durable state (group_classic_encode) has the last finished generation. When another
 * coordinator takes over, it goes on with that generation. The members notice only one
 * NOT_COORDINATOR.
 */
#pragma once

#include "coord/groups/group_checks.h"
#include "coord/groups/group_notes.h"
#include "proto/base/arena.h"
#include "proto/base/buffer.h"
#include "proto/base/list.h"
#include "proto/base/map.h"
#include "proto/base/vec.h"
#include "proto/errors.h"

struct set_partition;

constexpr int64_t GROUP_NEVER = INT64_MAX;
constexpr int GROUP_NEW_MEMBER_JOIN_MS =
    300000; /* how long a new member may wait for its first answer */

enum group_state {
    GROUP_EMPTY,
    GROUP_PREPARING_REBALANCE,
    GROUP_COMPLETING_REBALANCE,
    GROUP_STABLE,
};

struct group_protocol {
    struct slice name;
    struct slice metadata;
};

struct group_member {
    struct list link; /* in the order of joining */
    struct slice id;
    struct slice instance_id; /* null: a dynamic member */
    struct slice client_id;
    struct slice client_host;
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
    struct group_protocol *protocols; /* in the member's order of preference */
    int32_t protocols_count;
    struct slice assignment;
    int64_t deadline_ms;        /* end of the session, if the member is silent until then */
    int64_t connected_us;       /* when the newest connection that it committed on was opened */
    void *join_token;           /* a JoinGroup that waits for its answer */
    void *sync_token;           /* a SyncGroup that waits for its answer */
    uint64_t rejoin_number;     /* the write that join_token waits for; 0: it waits for members */
    struct slice rejoin_leader; /* the leader to name in that answer */
    bool rejoin_skip;           /* it is the leader, and must keep the assignment */
    bool is_new;                /* its first JoinGroup was not answered yet */
    bool synced;                /* it asked for its assignment in this generation */
};

struct group_config {
    int32_t initial_delay_ms;
    int32_t session_min_ms;
    int32_t session_max_ms;
    int32_t size_max;
};

struct group_classic {
    struct group_config config;
    enum group_state state;
    int32_t generation;
    struct slice protocol_type; /* null before the first member */
    struct slice protocol_name; /* null before the first generation, and when empty */
    struct slice leader;        /* null: none */
    struct list members;        /* struct group_member.link */
    int32_t members_count;
    int32_t joined_count;             /* members with a join_token */
    struct map by_id, by_instance_id; /* -> struct group_member */
    struct map supports;              /* a protocol's name -> struct group_support */
    /* Ids that MEMBER_ID_REQUIRED gave out, and that have not joined yet -> int64_t deadline_ms */
    struct map pending;

    bool shrunk;       /* members left; group_classic_left() rebalances the others */
    bool is_unchecked; /* see group_checks.h */

    int64_t state_since_ms; /* when PREPARING or COMPLETING began */
    /* set in PREPARING */
    bool initial;          /* the group was EMPTY: wait for the delay, not for members */
    bool newcomers;        /* a member joined since the delay began */
    int64_t delay_left_ms; /* how much longer the delay can be extended */
    int64_t join_deadline_ms;
    /* set in COMPLETING and STABLE */
    int64_t sync_deadline_ms;
    uint64_t assignment_number; /* the write of the assignment that is on its way, 0: none */

    uint64_t writes;       /* number of the newest write */
    uint64_t writes_ended; /* number of the newest write whose result is known */
};

enum group_reply_kind { GROUP_REPLY_JOIN, GROUP_REPLY_SYNC, GROUP_REPLY_HEARTBEAT };

struct group_reply_member {
    struct slice id;
    struct slice instance_id;
    struct slice metadata;
};

/* The other fields of the answer to a ConsumerGroupHeartbeat (group_consumer.h). */
struct group_reply_heartbeat {
    struct slice message; /* null: none */
    int32_t epoch;
    int32_t interval_ms;
    bool has_assignment;
    const struct set_partition *partitions; /* sorted */
    size_t partitions_count;
};

/* The answer to a JoinGroup, SyncGroup or ConsumerGroupHeartbeat. All its data lies in the arena of
 * the effects. */
struct group_reply {
    enum group_reply_kind kind;
    void *token;
    enum error_code err;
    int32_t generation;
    struct slice protocol_type;
    struct slice protocol_name;
    struct slice leader;
    struct slice member_id;
    bool skip_assignment;
    struct group_reply_member *members; /* for the leader only */
    int32_t members_count;
    struct slice assignment;
    struct group_reply_heartbeat beat;
    const void *more; /* the rest of a streams group's answer */
};

struct group_effects {
    struct arena arena;
    VEC(struct group_reply) replies;
    VEC(struct group_note) notes;
    uint64_t persist_number; /* not 0: write the group, then call group_classic_persisted() */
    bool changed;            /* of share groups and streams groups: the durable state has changed */
};

void group_effects_init(struct group_effects *fx);
void group_effects_deinit(struct group_effects *fx);

void group_classic_init(struct group_classic *g, const struct group_config *config);
void group_classic_deinit(struct group_classic *g); /* answer waiting tokens before */

struct group_join {
    void *token;
    struct slice member_id; /* empty: a new member */
    struct slice instance_id;
    struct slice client_id;
    struct slice client_host;
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
    struct slice protocol_type;
    const struct group_protocol *protocols;
    int32_t protocols_count;
    struct slice reason;      /* for the notes (KIP-800) */
    struct uuid unique;       /* makes the id of a new member unique */
    bool needs_known_id;      /* version 4+: a dynamic member has to join twice (KIP-394) */
    bool can_skip_assignment; /* version 9+ (KIP-814) */
};

/* Answers the token exactly once, now or later. */
void group_classic_join(struct group_classic *g, const struct group_join *in, int64_t now_ms,
                        struct group_effects *fx);

struct group_assignment {
    struct slice member_id;
    struct slice assignment;
};

struct group_sync {
    void *token;
    struct slice member_id;
    struct slice instance_id;
    int32_t generation;
    struct slice protocol_type; /* null: not checked */
    struct slice protocol_name;
    const struct group_assignment *assignments; /* from the leader */
    int32_t assignments_count;
};

/* Answers the token exactly once, now or later. The leader is answered only after its assignment
 * was written. */
void group_classic_sync(struct group_classic *g, const struct group_sync *in, int64_t now_ms,
                        struct group_effects *fx);

enum error_code group_classic_heartbeat(struct group_classic *g, struct slice member_id,
                                        struct slice instance_id, int32_t generation,
                                        int64_t now_ms);

/* Removes one member. Call group_classic_left() once after all that leave together. */
enum error_code group_classic_leave(struct group_classic *g, struct slice member_id,
                                    struct slice instance_id, struct group_effects *fx);
void group_classic_left(struct group_classic *g, int64_t now_ms, struct group_effects *fx);

/* Checks whether this member may commit offsets. The call also keeps its session alive. A
 * generation of -1 with an empty id is a simple consumer, which may commit only in an empty
 * group. */
enum error_code group_classic_check_commit(struct group_classic *g, struct slice member_id,
                                           struct slice instance_id, int32_t generation,
                                           int64_t now_ms);

/* The result of a write. */
void group_classic_persisted(struct group_classic *g, uint64_t number, enum error_code err,
                             int64_t now_ms, struct group_effects *fx);

/* Does everything that is due at now_ms. */
void group_classic_tick(struct group_classic *g, int64_t now_ms, struct group_effects *fx);
/* When group_classic_tick() has to be called next, or GROUP_NEVER. */
int64_t group_classic_deadline(const struct group_classic *g);

/* This node no longer coordinates the group. Every waiting token is answered with err. */
void group_classic_abandon(struct group_classic *g, enum error_code err, struct group_effects *fx);

/* A time in which this coordinator could not receive requests. Deadlines move by its length. */
struct group_break {
    int64_t length_ms;
    int64_t end_ms;
};

/* Returns the deadline after the break. One that was set during the break moves less. */
static inline int64_t group_postponed(int64_t deadline_ms, int64_t timeout_ms, struct group_break b)
{
    int64_t latest_ms = b.end_ms + timeout_ms;
    return deadline_ms >= latest_ms ? deadline_ms : MIN(deadline_ms + b.length_ms, latest_ms);
}

void group_classic_postpone(struct group_classic *g, struct group_break b);

/* True when the durable state has everything that is in memory. */
bool group_classic_is_idle(const struct group_classic *g);

[[nodiscard]] bool group_classic_invariant(const struct group_classic *g, enum group_depth depth);

/* The name that Kafka uses. */
const char *group_state_name(enum group_state state);

/* The member's metadata for the chosen protocol; empty when there is none. */
struct slice group_member_metadata(const struct group_classic *g, const struct group_member *m);
struct group_member *group_member_find(const struct group_classic *g, struct slice id);

/* True when a member subscribes to this topic, or when that cannot be known. */
bool group_classic_subscribes(const struct group_classic *g, struct slice topic);

struct group_offset_age {
    struct slice topic;
    int64_t commit_time_ms; /* wall clock, like the other times here */
    int64_t expire_time_ms; /* set by an old client; -1: by the retention time */
};
/* True when this offset may be deleted (KIP-211). It stays while a member subscribes to its topic.
 * In a group without members, the retention time begins at since_ms, when the last member left. For
 * simple consumers (g is NULL) it begins with the commit. */
bool group_offset_expired(const struct group_classic *g, int64_t since_ms,
                          const struct group_offset_age *offset, int64_t now_ms,
                          int64_t retention_ms);

/* time_ms (wall clock): since when the group is in this state. The offsets of an empty group expire
 * by it. */
void group_classic_encode(const struct group_classic *g, int64_t time_ms, struct buffer *out);
/* Decodes into an initialized, empty group. Returns 0, or -EBADMSG; then the group is empty
 * again. */
[[nodiscard]] int group_classic_decode(struct group_classic *g, struct slice blob, int64_t now_ms,
                                       int64_t *time_ms);
