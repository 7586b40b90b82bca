/*
 * What ShareFetch and ShareAcknowledge have in common: the checks, the session, and the
 * acknowledgements. A member is told that one has succeeded only when it is stored.
 *
 *   share_call_refuses() -> share_call_init() -> share_call_begin()
 *       -> share_call_acknowledge() -> stored() -> share_call_hint() ...
 */
#pragma once

#include "broker/features/queues/sessions.h"
#include "broker/handlers/records/leader_hint.h"

/* A partition that the request names. */
struct share_named {
    struct session_partition id; /* first, for session_partition_compare() */
    struct share_ack *acks;
    int32_t acks_count;
    enum error_code error; /* of its acknowledgements */
    const char *reason;    /* NULL: none */
    struct share_call *call;
    struct queue_wait wait;
};

/* It lives in the request's arena. */
struct share_call {
    struct request *req;
    struct session_request session;
    struct session_view view;
    bool may_renew;
    struct share_named *named; /* sorted by share_call_begin() */
    int32_t named_count;
    bool has_acks;
    int32_t lock_ms; /* of a queue that the request has used; 0: there was none */
    void (*stored)(struct request *req);
    _Atomic int open; /* waits for the state partitions */
    struct leader_hints hints;
};

/* Checks the feature, the ids and the ACL of the group. If it returns true, it has answered. */
[[nodiscard]] bool share_call_refuses(struct request *req, struct slice group, struct slice member,
                                      struct slice *message) ON(NET);
/* Answers with this error alone. */
void share_call_fail(struct request *req, enum error_code err, const char *reason,
                     struct slice *message) ON(NET);

/* Takes the partitions that the request names, with their acknowledgements. */
void share_call_init(struct share_call *c, struct request *req, const struct share_topic *topics,
                     int32_t topics_count);
/* Calls sessions_begin(). A fetch adds the named partitions to its session. */
enum error_code share_call_begin(struct share_call *c) ON(NET);
/* Applies the acknowledgements. If the session was closed, it releases the member's other records.
 * stored() runs when the named partitions have their errors, also if the client has left. */
void share_call_acknowledge(struct share_call *c, void (*stored)(struct request *req)) ON(NET);

/* A partition, as the request's image has it. */
struct share_place {
    const struct image_share *row; /* NULL: the group does not use it */
    bool leads;                    /* this node does */
};
/* Errors: the topic or the partition is unknown, or the client may not read it. */
enum error_code share_call_place(const struct share_call *c, struct session_partition id,
                                 struct share_place *out) ON(NET);

/* Returns the leader that an answer names with this error, or zeros. It may replace req->image. */
struct current_leader share_call_hint(struct share_call *c, struct session_partition id,
                                      enum error_code err);
int32_t share_call_lock_ms(const struct share_call *c);
