/* Members and protocols of a classic group. Only group_*.c use them. */
#pragma once

#include "coord/groups/classic/group_classic.h"

#define GROUP_MEMBERS(m, g) LIST_FOR_EACH (m, &(g)->members, struct group_member, link)

/* Owned copies. Free them with group_slice_free(). */
struct slice group_slice_copy(struct slice s);
void group_slice_free(struct slice *s);
void group_slice_set(struct slice *s, struct slice value); /* value may point into *s */
/* The same, unless `value` is null. Returns true if the text has changed. */
bool group_slice_update(struct slice *text, struct slice value);
/* The same for a member's rack. One that joins without a rack has none. */
bool group_rack_update(struct slice *rack, struct slice told, bool joins);

/* "prefix-uuid" */
struct slice group_new_id(struct slice prefix, const struct uuid *unique, struct arena *arena);

/* Makes a member that is not in the group yet. */
struct group_member *group_member_new(struct slice id, const struct group_join *in);
void group_member_add(struct group_classic *g, struct group_member *m);
void group_member_update(struct group_classic *g, struct group_member *m,
                         const struct group_join *in);
void group_member_rename(struct group_classic *g, struct group_member *m, struct slice id);
/* Removes the member and frees it. Its tokens must have been answered before. */
void group_member_remove(struct group_classic *g, struct group_member *m);
struct group_member *group_member_find_instance(const struct group_classic *g,
                                                struct slice instance_id);
bool group_member_matches(const struct group_member *m, const struct group_join *in);

/* Ids that have not joined yet. Removing returns false if the id is not one of them. */
void group_pending_add(struct group_classic *g, struct slice id, int64_t deadline_ms);
bool group_pending_remove(struct group_classic *g, struct slice id);
void group_pending_expire(struct group_classic *g, int64_t now_ms);

/* True when a member with these protocols can be in the group. */
bool group_protocols_fit(const struct group_classic *g, const struct group_join *in);
/* The protocol that all members support and most prefer. The group must have members. */
struct slice group_protocol_select(struct group_classic *g);

/* --- Answers (group_classic.c) --- */

struct group_reply *group_reply_add(struct group_effects *fx, enum group_reply_kind kind,
                                    void **token, enum error_code err);
void group_refuse_join(struct group_effects *fx, void *token, enum error_code err,
                       struct slice member_id);
/* Answers the member's waiting requests with an error. */
void group_tokens_fail(struct group_classic *g, struct group_member *m, enum error_code err,
                       struct group_effects *fx);
/* Answers the member's JoinGroup with the current generation. */
void group_reply_joined(struct group_classic *g, struct group_member *m, struct slice leader,
                        struct group_effects *fx);
void group_reply_synced(const struct group_classic *g, struct group_member *m,
                        struct group_effects *fx);
/* Returns the number of the write. */
uint64_t group_persist(struct group_classic *g, struct group_effects *fx);

/* --- Rebalancing (group_classic.c) --- */

/* Begins a rebalance, or ends it if no member has to be waited for any more. */
void group_rebalance(struct group_classic *g, int64_t now_ms, struct group_effects *fx);
void group_sync_reset(struct group_classic *g, enum error_code err, struct group_effects *fx);

/* --- Checks of members (group_classic.c) --- */

enum error_code group_member_check(const struct group_classic *g, struct slice id,
                                   struct slice instance_id, struct group_member **member);
void group_member_alive(struct group_member *m, int64_t now_ms);
/* Removes the member. Call group_classic_left() afterwards. */
void group_member_drop(struct group_classic *g, struct group_member *m, enum error_code err,
                       struct group_effects *fx);

/* --- The invariant (group_invariant.c) --- */

/* Call it at the end of an event. */
void group_classic_changed(const struct group_classic *g);
