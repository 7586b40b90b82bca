/*
 * The group coordinator of this node. It holds the groups (coord/groups/classic/group_classic.h,
 * coord/groups/consumer/group_consumer.h) of the slots that it coordinates, runs their timers, and
 * writes them to the metadata log.
 *
 *   handler -> slot lock -> group_classic_*() -> effects: answers to parked requests,
 *                           group_consumer_*()            PUT_GROUP -> quorum -> persisted
 *
 * A group is read from the database when a request first names it, or when its slot moves to this
 * node. By then the database has everything that the former coordinator wrote, because commands
 * with an older slot epoch are refused. Until no other broker can take itself for the coordinator
 * (takeover.h), requests are answered with COORDINATOR_LOAD_IN_PROGRESS. When the slot moves away,
 * its groups are removed from memory, and waiting requests are answered with NOT_COORDINATOR. The
 * same answer is given while this node has no lease, because another one may have replaced it.
 *
 * A slot's lock protects its groups, so any network thread may work on them. The lock is held while
 * commands are submitted, so that they are applied in the order in which they were decided.
 */
#pragma once

#include "broker/core/requests/request.h"
#include "broker/subsystem.h"
#include "coord/groups/classic/group_classic.h"
#include "coord/groups/consumer/group_consumer.h"
#include "coord/metadata/command.h"

struct groups;

struct groups *groups_start(const struct services *parts);
/* Answers all waiting requests. Commands may still return after this. NULL is allowed. */
void groups_stop(struct groups *gs);
/* Call it after the network threads have ended. */
void groups_free(struct groups *gs);
/* Call it when slots may have moved. QUORUM thread. */
void groups_published(struct groups *gs);

/* Called once for each request, on its thread, to answer it. The reply's bytes are borrowed. */
typedef void group_replied(struct request *req, const struct group_reply *reply);

void groups_join(struct groups *gs, struct request *req, struct slice id, struct group_join *in,
                 group_replied *done) ON(NET);
void groups_sync(struct groups *gs, struct request *req, struct slice id, struct group_sync *in,
                 group_replied *done) ON(NET);
enum error_code groups_heartbeat(struct groups *gs, struct slice id, struct slice member_id,
                                 struct slice instance_id, int32_t generation);

/* A heartbeat of the consumer protocol (KIP-848). The caller has refused requests with invalid
 * fields. */
void groups_consumer_heartbeat(struct groups *gs, struct request *req, struct slice id,
                               struct consumer_heartbeat *in, group_replied *done) ON(NET);

struct group_leaving {
    struct slice member_id;
    struct slice instance_id;
    struct slice reason; /* KIP-800 */
    enum error_code err; /* the result */
};
/* Returns the error of the whole request. Each member also has its own. */
enum error_code groups_leave(struct groups *gs, struct slice id, struct group_leaving *members,
                             int count);

/* Checks that this node is the group's coordinator, and that the member may fetch the group's
 * offsets. A null id with epoch -1 means any client. */
enum error_code groups_check_fetch(struct groups *gs, struct slice id, struct slice member_id,
                                   int32_t epoch);

/* Returns true if the metadata makes this node the group's coordinator, but it may not answer yet:
 * other brokers do not know it (takeover.h), or this node has no lease. */
bool groups_may_speak_soon(struct groups *gs, struct slice id);

struct group_committer {
    struct slice member_id;
    struct slice instance_id;
    int32_t generation;
    bool group_must_exist; /* version 9 and later: an unknown group has its own error code */
    bool modern;           /* the client knows member epochs, or this is a transaction */
};
/* Submits `c`, after setting its slot, if the member may commit. Otherwise done() is called at
 * once. A commit that is refused as late also ends its connection (groups_late_commits.c). */
void groups_commit(struct groups *gs, struct request *req, const struct group_committer *who,
                   struct commit_offsets *c, request_submitted *done) ON(NET);

/* The same in a transaction (KIP-447). If the client names a member, it is checked. Without one,
 * the commit is accepted. */
void groups_commit_txn(struct groups *gs, struct request *req, const struct group_committer *who,
                       struct commit_txn_offsets *c, request_submitted *done) ON(NET);

struct group_view {
    enum error_code err;
    struct slice id;
    const char *type; /* as in ListGroups; only a classic group has `members` */
    const char *state;
    struct slice protocol_type;
    struct slice protocol_name;
    struct group_view_member *members;
    int32_t members_count;
    int32_t size; /* the number of members, of any type */
    bool exists;
    bool is_consumer;
};

struct group_view_member {
    struct slice id;
    struct slice instance_id; /* nullable */
    struct slice client_id;
    struct slice client_host;
    struct slice metadata;
    struct slice assignment;
};

struct consumer_view_member {
    struct slice id;
    struct slice instance_id; /* nullable, like rack */
    struct slice rack;
    struct slice client_id;
    struct slice client_host;
    struct slice regex;
    struct slice *topics;
    int32_t topics_count;
    int32_t epoch;
    bool is_classic;               /* it uses the classic protocol, in a group that moves */
    struct partition_set assigned; /* in the arena; must not be freed or changed */
    struct partition_set target;
};

struct consumer_view {
    enum error_code err;
    const char *state;
    int32_t epoch;
    int32_t assignment_epoch;
    struct slice assignor;
    struct consumer_view_member *members;
    int32_t members_count;
};

/* Describes a group of the consumer protocol. Everything is in the arena. For other groups the
 * error is ERR_GROUP_ID_NOT_FOUND. */
struct consumer_view groups_describe_consumer(struct groups *gs, struct slice id,
                                              struct arena *arena);

/* Everything is in the arena. A group that does not exist is Dead. */
struct group_view groups_describe(struct groups *gs, struct slice id, struct arena *arena);
/* Lists the groups that this node coordinates, without their members. */
enum error_code groups_list(struct groups *gs, struct arena *arena, struct group_view **views,
                            int *count);

/* Returns the number of members that the database has for a group, whichever node coordinates
 * it. */
int groups_stored_members(struct groups *gs, struct slice id);

/* Deletes a group without members, and all its offsets. done() gets the result. */
void groups_delete(struct groups *gs, struct request *req, struct slice id, request_submitted *done,
                   void *arg) ON(NET);

/* Deletes offsets of topics to which no member is subscribed. The other partitions get
 * ERR_GROUP_SUBSCRIBED_TO_TOPIC in errors[]. done() gets the result for all. */
void groups_delete_offsets(struct groups *gs, struct request *req, struct delete_offsets *c,
                           int16_t *errors, request_submitted *done) ON(NET);
