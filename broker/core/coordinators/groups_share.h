/* Requests to share groups (KIP-932). Their records are not here, but at the partitions'
 * leaders. */
#pragma once

#include "broker/core/coordinators/groups.h"
#include "coord/groups/share/group_share.h"

struct submissions;

extern const struct group_kind SHARE_KIND;

/* The caller has refused requests with invalid fields. */
void groups_share_heartbeat(struct groups *gs, struct request *req, struct slice id,
                            struct group_share_heartbeat *in, group_replied *done) ON(NET);

/* The group is valid during the call only. */
typedef void share_group_seen(void *arg, struct slice id, const struct group_share *g);

/* Calls seen() under the slot's lock, unless there is an error. *message is in the arena. */
enum error_code groups_share_look(struct groups *gs, struct slice id, share_group_seen *seen,
                                  void *arg, struct arena *arena, struct slice *message);
/* Calls seen() for the share group as the database has it, whichever node coordinates it. With a
 * null id it does so for all, and must run on the scans thread. */
enum error_code groups_share_stored(struct groups *gs, struct slice id, share_group_seen *seen,
                                    void *arg);

/* Resets or deletes share-partitions of a group without members. */
struct share_change {
    struct slice group;
    struct put_shares *reset;     /* this also creates the group; or else: */
    struct delete_shares *forget; /* their slot and group are set here */
    int16_t *error_code;          /* these two get the outcome, and must not move */
    struct slice *message;
    void (*ready)(struct request *req); /* runs when all live brokers have the change */
};
/* It uses req->state. */
void groups_share_change(struct groups *gs, struct request *req, const struct share_change *c)
    ON(NET);
