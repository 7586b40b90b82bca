/*
 * Keeps a member's old commit from replacing its newer one. A client that gives up on a connection
 * closes it and goes on with a new one. But its kernel still delivers what was not sent, maybe many
 * seconds later, when the network is back. The member's generation is then often still valid.
 *
 * A commit counts as late if it lowers an offset and its connection is older than
 *
 *   - the connection of the member's last commit here, or
 *   - the group in this node's memory, after a move or a failed write: the member may have
 *     committed on a newer one before.
 *
 * The client may also be alive and go back on purpose. So the caller closes the connection, and the
 * client's next try is accepted.
 *
 * Commits from outside the group are not checked: that is how tools reset offsets. The comparison
 * is with the database, so a commit that is still being written counts as a higher one.
 */
#include "broker/core/coordinators/group_kind.h"

/* Returns NULL if the group has no such member. */
static int64_t *last_connection(struct hosted_group *g, struct slice member_id)
{
    if (g->kind != nullptr)
        return g->kind->connected_us != nullptr ? g->kind->connected_us(g->state, member_id)
                                                : nullptr;
    if (g->consumer != nullptr) {
        struct consumer_member *m = group_consumer_find(g->consumer, member_id);
        return m != nullptr ? &m->connected_us : nullptr;
    }
    struct group_member *m = group_member_find(&g->classic, member_id);
    return m != nullptr ? &m->connected_us : nullptr;
}

/* An offset that cannot be read counts as a higher one. */
static bool lowers_an_offset(struct groups *gs, const struct commit_offsets *c)
{
    struct arena arena;
    bool lowers = false;
    arena_init(&arena, 0);
    for (int32_t i = 0; i < c->offsets_count && !lowers; i++) {
        const struct command_offset *row = &c->offsets[i];
        struct committed_offset stored;
        lowers = quorum_read_offset(gs->parts.quorum, c->group, row->topic, row->partition, &arena,
                                    &stored) < 0 ||
                 row->offset < stored.offset;
    }
    arena_deinit(&arena);
    return lowers;
}

bool group_commit_is_late(struct groups *gs, struct group_slot *slot, struct slice member_id,
                          int64_t connected_us, const struct commit_offsets *c)
{
    struct hosted_group *g = map_find(&slot->groups, c->group);
    int64_t *last_us = g != nullptr ? last_connection(g, member_id) : nullptr;
    if (last_us == nullptr)
        return false;
    if (connected_us < *last_us && map_find(&slot->committing, c->group) != nullptr)
        return true;
    if (connected_us < MAX(*last_us, g->read_us) && lowers_an_offset(gs, c))
        return true;
    *last_us = MAX(*last_us, connected_us);
    return false;
}
