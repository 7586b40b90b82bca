/*
 * How share groups and streams groups plug into the coordinator. All kinds of groups have one name
 * space, and share slots, timers and writes.
 *
 * A kind's pure code changes its state, sets fx->changed if the durable state differs, and adds
 * replies. The coordinator writes the group, one write at a time. It sends a reply only when the
 * state that the reply was made from is durable. After a failed write it answers with an error and
 * forgets the group, which is then read again.
 *
 * All functions of a kind run under the lock of the group's slot.
 */
#pragma once

#include "broker/core/coordinators/groups_internal.h"

/* The first byte of a stored group. 1 and 2 are classic and consumer groups. */
enum { BLOB_SHARE = 3, BLOB_STREAMS = 4 };

struct kind_event {
    struct groups *gs;
    struct slice id;
    struct put_group to; /* the slot and its epoch, for further commands */
    const struct image *img;
    int64_t now_ms; /* monotonic */
    void *token;    /* of the request, which must get exactly one reply; NULL in a tick */
    struct group_effects *fx;
};

struct group_kind {
    const char *type; /* in ListGroups, also as the protocol type */
    int8_t blob_version;

    void *(*make)(void); /* a new group without members */
    void (*free)(void *state);
    size_t (*bytes)(const void *state);
    /* The blob begins with blob_version. time_ms is as in group_classic_encode(). */
    void (*encode)(const void *state, int64_t time_ms, struct buffer *out);
    /* Decodes into a new group, and returns 0 or -EBADMSG. The event has no token and no fx. */
    int (*decode)(void *state, struct slice blob, const struct kind_event *e, int64_t *time_ms);

    int32_t (*members)(const void *state);
    const char *(*state_name)(const void *state);
    int64_t (*deadline)(const void *state);
    void (*tick)(void *state, const struct kind_event *e);
    void (*postpone)(void *state, struct group_break b);
    void (*each_session)(void *state, group_session_found *found, void *arg);

    /* Only for a kind that commits offsets, else NULL. Its offsets expire like those of a consumer
     * group. Without members it can replace a classic group, and be replaced by one. */
    enum error_code (*check_commit)(const void *state, const struct image *img,
                                    const struct group_committer *who,
                                    const struct commit_offsets *c);
    /* As group_consumer_lacks(). */
    const struct given_up *(*lacks)(const void *state, struct slice member_id,
                                    const struct command_offset *row);
    enum error_code (*check_fetch)(const void *state, struct slice member_id, int32_t epoch);
    bool (*subscribes)(const void *state, struct slice topic);
    /* Where a member keeps the time of groups_late_commits.c. NULL: there is no such member. */
    int64_t *(*connected_us)(void *state, struct slice member_id);
};

struct kind_request {
    const struct group_kind *kind;
    struct slice id;
    bool make;  /* creates the group, if run() then sets fx->changed */
    bool grows; /* the group may need more memory, which is charged to the client */
    void (*run)(void *state, const struct kind_event *e, void *arg);
    void *arg;
    /* Gets run()'s reply, or one that has nothing but an error: ERR_GROUP_ID_NOT_FOUND with
     * beat.message, or one of the coordinator. */
    group_replied *done;
};

void groups_kind_request(struct groups *gs, struct request *req, const struct kind_request *r)
    ON(NET);

/* Calls r->run() to read the group's state, unless there is an error. The event has no fx. For a
 * group of another kind or none, that is ERR_GROUP_ID_NOT_FOUND, and *message says which, in the
 * arena. */
enum error_code groups_kind_look(struct groups *gs, const struct kind_request *r,
                                 struct arena *arena, struct slice *message);

/* --- For groups*.c --- */

/* NULL: the blob is of none of these kinds. */
const struct group_kind *group_kind_of(struct slice blob);
bool group_kind_decode(struct groups *gs, struct slice id, struct slice blob,
                       struct hosted_group *g);
void group_kind_free(struct hosted_group *g);
void group_kind_tick(struct groups *gs, struct group_slot *slot, struct slice id,
                     struct hosted_group *g, int64_t now_ms) HOLDS(slot->lock);
void group_kind_persisted(struct groups *gs, struct group_slot *slot, struct slice id,
                          struct hosted_group *g, uint64_t number) HOLDS(slot->lock);
/* Answers the held replies with err. */
void group_kind_abandon(struct hosted_group *g, enum error_code err, struct group_effects *fx);
