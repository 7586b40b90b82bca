/* Runs the events of share groups and streams groups, and holds their replies until the group is
 * written. The writes are numbered in the group's empty `classic`. */
#include "broker/core/coordinators/group_kind.h"

#include "broker/core/coordinators/groups_share.h"
#include "broker/core/coordinators/groups_streams.h"
#include "proto/base/clock.h"

/* Ends with NULL. */
static const struct group_kind *const KINDS[] = {
    &SHARE_KIND,
    &STREAMS_KIND,
    nullptr,
};

const struct group_kind *group_kind_of(struct slice blob)
{
    for (const struct group_kind *const *kind = KINDS; *kind != nullptr && blob.size > 0; kind++)
        if (blob.data[0] == (*kind)->blob_version)
            return *kind;
    return nullptr;
}

/* event_end() releases its image. */
static struct kind_event event_begin(struct groups *gs, struct slice id)
{
    return (struct kind_event){.gs = gs,
                               .id = id,
                               .to.group = id,
                               .img = quorum_image(gs->parts.quorum),
                               .now_ms = clock_monotonic_ms()};
}

static void event_end(struct kind_event *e)
{
    image_unref((struct image *)e->img);
}

bool group_kind_decode(struct groups *gs, struct slice id, struct slice blob,
                       struct hosted_group *g)
{
    struct kind_event e = event_begin(gs, id);
    g->kind = group_kind_of(blob);
    g->state = g->kind->make();
    bool good = g->kind->decode(g->state, blob, &e, &g->since_ms) == 0;
    event_end(&e);
    if (!good) {
        g->kind->free(g->state);
        g->state = g->kind->make();
    }
    return good;
}

void group_kind_free(struct hosted_group *g)
{
    CHECK(g->held.count == 0);
    if (g->kind != nullptr)
        g->kind->free(g->state);
    vec_deinit(&g->held);
    g->kind = nullptr;
    g->state = nullptr;
    g->unwritten = false;
}

/* --- Writes and replies --- */

/* Takes the outcome. Begins a write if one is needed and none is under way, and sends the replies
 * that wait for no write. */
static void settle(struct groups *gs, struct group_slot *slot, struct slice id,
                   struct hosted_group *g, struct group_outcome *o) HOLDS(slot->lock)
{
    g->unwritten = g->unwritten || o->fx.changed;
    struct group_held held = {o, g->classic.writes + g->unwritten};
    vec_push(&g->held, held);
    if (g->unwritten && g->classic.writes_ended == g->classic.writes) {
        struct group_outcome *write = group_outcome_new();
        write->fx.persist_number = ++g->classic.writes;
        g->unwritten = false;
        group_outcome_apply(gs, slot, id, g, write);
    }
    size_t sent = 0;
    for (; sent < g->held.count && g->held.items[sent].number <= g->classic.writes_ended; sent++)
        group_outcome_apply(gs, slot, id, g, g->held.items[sent].outcome);
    g->held.count -= sent;
    memmove(g->held.items, g->held.items + sent, g->held.count * sizeof(*g->held.items));
}

void group_kind_persisted(struct groups *gs, struct group_slot *slot, struct slice id,
                          struct hosted_group *g, uint64_t number)
{
    g->classic.writes_ended = MAX(g->classic.writes_ended, number);
    settle(gs, slot, id, g, group_outcome_new());
}

void group_kind_abandon(struct hosted_group *g, enum error_code err, struct group_effects *fx)
{
    FOR_EACH (held, g->held.items, g->held.count) {
        const struct group_effects *lost = &held->outcome->fx;
        FOR_EACH (reply, lost->replies.items, lost->replies.count) {
            struct group_reply refusal = {.kind = reply->kind, .token = reply->token, .err = err};
            vec_push(&fx->replies, refusal);
        }
        group_outcome_unref(held->outcome);
    }
    vec_clear(&g->held);
}

void group_kind_tick(struct groups *gs, struct group_slot *slot, struct slice id,
                     struct hosted_group *g, int64_t now_ms)
{
    struct group_outcome *o = group_outcome_new();
    struct kind_event e = event_begin(gs, id);
    e.to = (struct put_group){.slot = slot->number, .slot_epoch = slot->epoch, .group = id};
    e.now_ms = now_ms;
    e.fx = &o->fx;
    g->kind->tick(g->state, &e);
    event_end(&e);
    settle(gs, slot, id, g, o);
}

/* --- Requests --- */

static struct slice not_found(const struct kind_request *r, bool exists, struct arena *arena)
{
    if (exists)
        return arena_printf(arena, "Group " SLICE_FMT " is not a %s group.", SLICE_ARG(r->id),
                            r->kind->type);
    return arena_printf(arena, "Group " SLICE_FMT " not found.", SLICE_ARG(r->id));
}

/* Checks whether a group of another kind, or a new one, may become one of this kind. */
static enum error_code check_turn(struct groups *gs, const struct kind_request *r,
                                  const struct hosted_group *g)
{
    bool has_offsets = false;
    if (!r->make || g->kind != nullptr || g->consumer != nullptr || !group_is_empty(g))
        return ERR_GROUP_ID_NOT_FOUND;
    if (!group_is_idle(g))
        return ERR_COORDINATOR_LOAD_IN_PROGRESS; /* the client tries again */
    if (r->kind->check_commit != nullptr)
        return ERR_NONE;
    enum error_code err = group_has_offsets(gs, r->id, &has_offsets);
    return err == ERR_NONE && (has_offsets || g->classic.generation > 0) ? ERR_GROUP_ID_NOT_FOUND
                                                                         : err;
}

static void run(struct groups *gs, struct group_slot *slot, struct hosted_group *g,
                const struct kind_request *r, struct group_wait *wait) HOLDS(slot->lock)
{
    bool is_new = g->kind == nullptr;
    if (is_new) {
        group_reset(gs, g);
        g->kind = r->kind;
        g->state = r->kind->make();
    }
    struct group_outcome *o = group_outcome_new();
    struct kind_event e = event_begin(gs, r->id);
    e.to = (struct put_group){.slot = slot->number, .slot_epoch = slot->epoch, .group = r->id};
    e.token = wait;
    e.fx = &o->fx;
    group_wait_park(wait);
    r->run(g->state, &e, r->arg);
    event_end(&e);
    bool refused = is_new && !o->fx.changed;
    settle(gs, slot, r->id, g, o);
    if (refused)
        group_free(map_remove(&slot->groups, r->id));
    else
        group_slot_due(gs, slot, g);
}

void groups_kind_request(struct groups *gs, struct request *req, const struct kind_request *r)
{
    struct group_slot *slot = groups_slot(gs, r->id);
    struct hosted_group *g = nullptr;
    mutex_lock(&slot->lock);
    enum error_code err = group_slot_check(gs, slot);
    const struct hosted_group *known = map_find(&slot->groups, r->id);
    if (err == ERR_NONE && known != nullptr && known->gone && r->make)
        err = ERR_COORDINATOR_LOAD_IN_PROGRESS; /* its deletion is still being written */
    if (err == ERR_NONE)
        err = group_slot_find(gs, slot, r->id, r->make, &g);
    bool exists = g != nullptr;
    if (err == ERR_NONE && (g == nullptr || g->kind != r->kind))
        err = g == nullptr ? ERR_GROUP_ID_NOT_FOUND : check_turn(gs, r, g);
    if (err == ERR_NONE && r->grows)
        err = group_charge(slot, r->id, g, req);
    if (err == ERR_NONE)
        run(gs, slot, g, r, group_wait_new(req, r->done));
    mutex_unlock(&slot->lock);
    if (err == ERR_NONE)
        return;
    struct group_reply reply = {.kind = GROUP_REPLY_HEARTBEAT, .err = err};
    if (err == ERR_GROUP_ID_NOT_FOUND)
        reply.beat.message = not_found(r, exists, &req->arena);
    r->done(req, &reply);
}

enum error_code groups_kind_look(struct groups *gs, const struct kind_request *r,
                                 struct arena *arena, struct slice *message)
{
    struct group_slot *slot = groups_slot(gs, r->id);
    struct hosted_group *g = nullptr;
    bool owned = false;
    *message = SLICE_NULL;
    mutex_lock(&slot->lock);
    enum error_code err = group_slot_check(gs, slot);
    if (err == ERR_NONE)
        err = group_slot_peek(gs, slot, r->id, &g, &owned);
    if (err == ERR_NONE && g != nullptr && g->kind == r->kind) {
        struct kind_event e = event_begin(gs, r->id);
        r->run(g->state, &e, r->arg);
        event_end(&e);
    } else if (err == ERR_NONE) {
        err = ERR_GROUP_ID_NOT_FOUND;
        *message = not_found(r, g != nullptr, arena);
    }
    mutex_unlock(&slot->lock);
    if (owned)
        group_free(g);
    return err;
}
