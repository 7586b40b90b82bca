/*
 * Judges a transaction's offsets for partitions that its member has given up.
 * coord/groups/given_up.h has the rule.
 */
#include "broker/core/coordinators/group_kind.h"
#include "proto/base/logging.h"

struct newest {
    struct groups *gs;
    struct slice group;
    struct arena arena;
    struct committed_offset *pending; /* sorted by topic and partition */
    int pending_count;                /* -1: not read yet */
};

/* A member may give a partition up before this node has applied the end of its last transaction.
 * So pending offsets count. They are read first, or that end could fall between the two reads. */
static bool newest_read(void *arg, struct slice topic, int32_t partition, int64_t *offset)
{
    struct newest *n = arg;
    struct quorum *q = n->gs->parts.quorum;
    struct committed_offset stored;
    if (n->pending_count < 0 &&
        quorum_read_pending_offsets(q, n->group, &n->arena, &n->pending, &n->pending_count) < 0) {
        n->pending_count = -1;
        return false;
    }
    if (quorum_read_offset(q, n->group, topic, partition, &n->arena, &stored) < 0)
        return false;
    *offset = stored.offset;
    FOR_EACH (row, n->pending, n->pending_count)
        if (row->partition == partition && slice_equal(row->topic, topic))
            *offset = MAX(*offset, row->offset);
    return true;
}

void group_note_given_up(struct groups *gs, struct slice id, struct given_up *given_up)
{
    if (!given_up->lacks_offsets)
        return;
    struct newest n = {.gs = gs, .group = id, .pending_count = -1};
    arena_init(&n.arena, 0);
    given_up_fill(given_up, newest_read, &n);
    arena_deinit(&n.arena);
}

/* Returns NULL if the member may commit this partition. */
static const struct given_up *lacks(const struct hosted_group *g, const struct image *img,
                                    struct slice member_id, const struct command_offset *row)
{
    if (g->kind != nullptr)
        return g->kind->lacks(g->state, member_id, row);
    if (g->consumer != nullptr)
        return group_consumer_lacks(g->consumer, member_id, image_find_topic(img, row->topic),
                                    row->partition);
    return nullptr; /* the coordinator does not know who has which partition of a classic group */
}

enum error_code group_drop_given_up(struct groups *gs, struct group_slot *slot, struct request *req,
                                    struct slice member_id, struct commit_offsets *c)
{
    const struct hosted_group *g = map_find(&slot->groups, c->group);
    if (g == nullptr)
        return ERR_NONE;
    struct command_offset *kept = arena_need(&req->arena, (size_t)c->offsets_count * sizeof(*kept));
    struct newest n = {.gs = gs, .group = c->group, .pending_count = -1};
    enum error_code err = ERR_NONE;
    int32_t count = 0;
    arena_init(&n.arena, 0);
    for (int32_t i = 0; i < c->offsets_count && err == ERR_NONE; i++) {
        const struct command_offset *row = &c->offsets[i];
        const struct given_up *given_up = lacks(g, req->image, member_id, row);
        int64_t done;
        if (given_up == nullptr) {
            kept[count++] = *row;
        } else if (!given_up_find(given_up, row->topic, row->partition, &done) &&
                   !newest_read(&n, row->topic, row->partition, &done)) {
            err = ERR_COORDINATOR_NOT_AVAILABLE;
        } else if (row->offset > done) {
            LOG_INFO("a transaction claims records of a partition that its member does not have",
                     "group=" SLICE_FMT " member=" SLICE_FMT " topic=" SLICE_FMT
                     " partition=%d offset=%lld given_up_at=%lld",
                     SLICE_ARG(c->group), SLICE_ARG(member_id), SLICE_ARG(row->topic),
                     row->partition, (long long)row->offset, (long long)done);
            err = ERR_ILLEGAL_GENERATION;
        }
    }
    arena_deinit(&n.arena);
    c->offsets = kept;
    c->offsets_count = count;
    return err;
}
