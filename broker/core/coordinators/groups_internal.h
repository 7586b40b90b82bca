/* How groups are kept in memory. For groups*.c only. */
#pragma once

#include "broker/core/coordinators/groups.h"
#include "proto/base/map.h"

struct group_kind;

/* Replies that wait for the write with this number. */
struct group_held {
    struct group_outcome *outcome;
    uint64_t number;
};

struct hosted_group {
    /* A share group or a streams group (group_kind.h). NULL: the group is one of the two below. */
    const struct group_kind *kind;
    void *state;
    bool unwritten; /* `state` changed since the last write began */
    VEC(struct group_held) held;

    struct group_consumer *consumer; /* NULL: the group is a classic one */
    struct group_classic classic;    /* empty while `consumer` or `kind` is set */
    int64_t due_ms;                  /* the next time something is due, or GROUP_NEVER */
    int64_t since_ms;                /* self_stamp_ms() when it was last written */
    int64_t read_us;                 /* clock_monotonic_us() when it was read with members, or 0 */
    uint64_t life; /* unique in the slot, even if an id is used again; see group_slot.lives */
    bool gone;     /* its deletion is being written */
    struct charge charge; /* the client that made the group grow last pays for all of it */
    size_t id_size;
    int32_t charged_members; /* when it was last measured; -1: it may have grown since */
};

struct expiry;
struct takeover;

struct group_slot {
    struct mutex lock;
    /* guarded by lock */
    int32_t number;
    int32_t epoch; /* the slot's epoch as known here, -1 at first */
    bool ours;
    int64_t moved_index;   /* index of the image in which the slot moved here */
    bool settled;          /* all other brokers know it, so this node may answer */
    bool loaded;           /* the database's groups with members are in memory */
    struct map groups;     /* id -> struct hosted_group */
    uint64_t lives;        /* how many groups were ever added */
    struct map committing; /* id -> number of commits under way */
    int64_t due_ms;        /* the next time something is due in the slot */
    int64_t came_ms;       /* when the slot moved here */
    int64_t counted_ms;    /* deadlines were moved for all breaks before this time */
    struct map sessions;   /* of groups that had to leave the memory (groups_sessions.c) */
};

struct groups {
    struct services parts; /* constant */
    struct group_slot slots[COORDINATOR_SLOTS];
    _Atomic int64_t armed_ms;  /* when the timer fires */
    _Atomic bool follow_asked; /* follow() will run soon */
    _Atomic bool stopped;
    /* for `parts.thread` only */
    struct event *timer;
    int64_t ticked_ms; /* the last tick with the lease */
    bool lapsed;       /* a tick since then found no lease */
    struct takeover *takeover;
    struct expiry *expiry; /* the search for expired offsets that is under way */
    int64_t expiry_due_ms; /* when the next one starts */
};

/* The effects of one event. They are freed when the last reply was handed over. */
struct group_outcome {
    struct group_effects fx;
    atomic_int refs;
};

/* The token of a parked request. It is in the request's arena. */
struct group_wait {
    struct request *req;
    group_replied *done;
    struct group_outcome *outcome;
    size_t index;
};

struct group_outcome *group_outcome_new(void);
void group_outcome_unref(struct group_outcome *o);
/* Makes a token for the request. After group_wait_park() the request must get its reply. */
struct group_wait *group_wait_new(struct request *req, group_replied *done);
void group_wait_park(struct group_wait *wait);
/* Submits the writes and sends the replies of an outcome, and takes the outcome over. `g` is the
 * group after the event. */
void group_outcome_apply(struct groups *gs, struct group_slot *slot, struct slice id,
                         struct hosted_group *g, struct group_outcome *o) HOLDS(slot->lock);

/* Returns the group's slot. */
struct group_slot *groups_slot(struct groups *gs, struct slice id);
/* Applies what the newest image says about the slot, then checks that this node may answer for it.
 * Returns ERR_NOT_COORDINATOR if the slot belongs to another node, and
 * ERR_COORDINATOR_LOAD_IN_PROGRESS if a former coordinator may not know yet that the slot moved. */
enum error_code group_slot_check(struct groups *gs, struct group_slot *slot) HOLDS(slot->lock);
/* Finds the group in memory or reads it from the database. If there is none, *g is NULL, or a new
 * group with `make`. A deleted group counts as none, whatever the database still has. */
enum error_code group_slot_find(struct groups *gs, struct group_slot *slot, struct slice id,
                                bool make, struct hosted_group **g) HOLDS(slot->lock);
/* Does the same, but keeps the group in memory only if it has members. A failed write can leave
 * such a group behind, and their sessions have to run. The search for expired offsets comes by
 * all of them. If *owned is set, the caller frees *g with group_free(). */
enum error_code group_slot_peek(struct groups *gs, struct group_slot *slot, struct slice id,
                                struct hosted_group **g, bool *owned) HOLDS(slot->lock);
void group_free(struct hosted_group *g);
/* Sets when something is next due. Call it after every event except a heartbeat. */
void group_slot_due(struct groups *gs, struct group_slot *slot, struct hosted_group *g)
    HOLDS(slot->lock);
/* Charges the group, and what the request may add to it, to the request's client. Returns
 * ERR_COORDINATOR_NOT_AVAILABLE if its share of the memory is used up. `g` may be freed then. */
enum error_code group_charge(struct group_slot *slot, struct slice id, struct hosted_group *g,
                             const struct request *req) HOLDS(slot->lock);
/* Makes the group a new classic one. The numbers of its writes continue. */
void group_reset(struct groups *gs, struct hosted_group *g);

/* --- For all kinds of groups (groups_kind.c) --- */

struct hosted_group *group_new(struct groups *gs);
/* Decodes the database's bytes. Returns false if they cannot be read; the group is then a new
 * one. */
bool group_decode(struct groups *gs, struct slice id, struct slice blob, struct hosted_group *g);
/* Encodes the command that writes the group. `to` says where, and has no value yet. */
void group_encode(struct hosted_group *g, struct put_group to, struct buffer *command);
/* Turns a classic group without members into one of the consumer protocol. */
void group_turn_consumer(struct groups *gs, struct slice id, struct hosted_group *g,
                         const struct image *img);
/* Does the same for a classic group with members, if its members can be taken over and the
 * migration policy allows it. */
bool group_upgrade(struct groups *gs, struct slice id, struct hosted_group *g,
                   const struct consumer_event *event, struct group_effects *fx);
/* Turns the group into a classic one if all its members use the classic protocol and share a
 * generation. Call it after each event that removes a member, and after a SyncGroup. */
void group_downgrade(struct groups *gs, struct slice id, struct hosted_group *g,
                     const struct consumer_event *event, struct group_effects *fx);
/* Makes an event for a group of the consumer protocol. group_event_end() releases its image. */
struct consumer_event group_event(struct groups *gs);
void group_event_end(struct consumer_event *event);
/* Applies the current settings. */
void group_configure(struct groups *gs, struct slice id, struct hosted_group *g,
                     const struct image *img);

/* Returns true if the group has no members and the database has all of its state. */
bool group_is_idle(const struct hosted_group *g);
bool group_is_empty(const struct hosted_group *g); /* it has no members */
int32_t group_members_count(const struct hosted_group *g);
int64_t group_deadline(const struct hosted_group *g);
void group_tick(struct groups *gs, struct slice id, struct hosted_group *g, int64_t now_ms,
                struct group_effects *fx);
void group_postpone(struct hosted_group *g, struct group_break b);
/* The member's session ends at a fixed distance from *time_ms, which may be changed. */
typedef void group_session_found(void *arg, struct slice member_id, int64_t *time_ms);
/* Leaves out members that wait for an answer to JoinGroup or SyncGroup: they need not speak. */
void group_each_session(struct hosted_group *g, group_session_found *found, void *arg);
void group_abandon(struct hosted_group *g, enum error_code err, struct group_effects *fx);
/* False for a share group. */
bool group_commits_offsets(const struct hosted_group *g);
bool group_subscribes(const struct hosted_group *g, struct slice topic);

/* --- Members of the classic protocol in a group of the consumer protocol (groups_consumer.c)
 * --- */

void groups_consumer_join(struct groups *gs, struct slice id, struct hosted_group *g,
                          const struct group_join *in, struct group_effects *fx);
void groups_consumer_sync(struct groups *gs, struct slice id, struct hosted_group *g,
                          const struct group_sync *in, struct group_effects *fx);
enum error_code groups_consumer_beat(struct groups *gs, struct hosted_group *g,
                                     struct slice member_id, struct slice instance_id,
                                     int32_t generation);
void groups_consumer_leave(struct groups *gs, struct slice id, struct hosted_group *g,
                           struct group_leaving *members, int count, struct group_effects *fx);

/* Returns true if a member's commit may be older than the offsets that it would replace
 * (groups_late_commits.c). Otherwise it remembers the commit's connection, which was opened at
 * `connected_us`. Call it for a commit that has passed all other checks. */
bool group_commit_is_late(struct groups *gs, struct group_slot *slot, struct slice member_id,
                          int64_t connected_us, const struct commit_offsets *c) HOLDS(slot->lock);

/* Call it after a member's heartbeat, before another member can commit (groups_given_up.c). */
void group_note_given_up(struct groups *gs, struct slice id, struct given_up *given_up);
/* Removes a transaction's old offsets for partitions that its member does not have. Returns
 * ERR_ILLEGAL_GENERATION if it has a new one. Call it after all other checks. */
enum error_code group_drop_given_up(struct groups *gs, struct group_slot *slot, struct request *req,
                                    struct slice member_id, struct commit_offsets *c)
    HOLDS(slot->lock);

/* Notes how much is left of the members' sessions, before a group is dropped from the memory. If it
 * is read again soon, group_sessions_resume() goes on with them (groups_sessions.c). */
void group_sessions_suspend(struct group_slot *slot, struct slice id, struct hosted_group *g)
    HOLDS(slot->lock);
void group_sessions_resume(struct group_slot *slot, struct slice id, struct hosted_group *g)
    HOLDS(slot->lock);
void group_sessions_forget(struct group_slot *slot) HOLDS(slot->lock);

/* Sets *has if the group has committed offsets. */
enum error_code group_has_offsets(struct groups *gs, struct slice id, bool *has);

/* Continues the search for expired offsets. Returns the time of the next call. */
int64_t groups_expire(struct groups *gs, int64_t now_ms);
void groups_expire_stop(struct groups *gs);
