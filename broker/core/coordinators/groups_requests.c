/*
 * Requests to groups. Each function locks the group's slot, checks that this node coordinates it,
 * and passes the event to the group's state machine.
 */
#include "broker/core/coordinators/group_kind.h"

#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/wire.h"

constexpr int COMMIT_MS = 5000; /* the default of Kafka's offsets.commit.timeout.ms */

/* --- JoinGroup, SyncGroup --- */

struct group_wait *group_wait_new(struct request *req, group_replied *done)
{
    struct group_wait *wait = arena_need(&req->arena, sizeof(*wait));
    *wait = (struct group_wait){.req = req, .done = done};
    return wait;
}

void group_wait_park(struct group_wait *wait)
{
    thread_assert(&NET);
    request_hold(wait->req);
}

/* Finds the group for an event. On an error the caller only has to report it. */
static enum error_code enter(struct groups *gs, struct group_slot *slot, struct slice id, bool make,
                             struct hosted_group **g) HOLDS(slot->lock)
{
    *g = nullptr;
    if (id.size == 0)
        return ERR_INVALID_GROUP_ID;
    enum error_code err = group_slot_check(gs, slot);
    if (err == ERR_NONE)
        err = group_slot_find(gs, slot, id, make, g);
    if (err == ERR_NONE && (*g == nullptr || ((*g)->kind != nullptr && !make)))
        err = ERR_UNKNOWN_MEMBER_ID;
    return err;
}

/* The same for a JoinGroup. A consumer group or a streams group without members
 * becomes a classic one. */
static enum error_code enter_join(struct groups *gs, struct group_slot *slot, struct slice id,
                                  bool make, struct hosted_group **g) HOLDS(slot->lock)
{
    enum error_code err = enter(gs, slot, id, make, g);
    if (err != ERR_NONE)
        return err;
    if ((*g)->kind != nullptr && (!group_is_empty(*g) || !group_commits_offsets(*g)))
        return ERR_INCONSISTENT_GROUP_PROTOCOL;
    if (((*g)->consumer == nullptr && (*g)->kind == nullptr) || !group_is_empty(*g))
        return ERR_NONE;
    if (!make)
        return ERR_UNKNOWN_MEMBER_ID;
    if (!group_is_idle(*g))
        return ERR_COORDINATOR_LOAD_IN_PROGRESS; /* the last leaving is still being written */
    group_reset(gs, *g);
    return ERR_NONE;
}

static void log_state(const struct hosted_group *g, struct slice id, enum group_state before,
                      int32_t generation)
{
    if (g->classic.state != before || g->classic.generation != generation)
        LOG_DEBUG("a group changed its state",
                  "group=" SLICE_FMT " state=%s before=%s generation=%d members=%d", SLICE_ARG(id),
                  group_state_name(g->classic.state), group_state_name(before),
                  g->classic.generation, g->classic.members_count);
}

void groups_join(struct groups *gs, struct request *req, struct slice id, struct group_join *in,
                 group_replied *done)
{
    struct group_slot *slot = groups_slot(gs, id);
    struct hosted_group *g;
    mutex_lock(&slot->lock);
    enum error_code err = enter_join(gs, slot, id, in->member_id.size == 0, &g);
    if (err == ERR_NONE)
        err = group_charge(slot, id, g, req);
    if (err == ERR_NONE) {
        struct group_outcome *o = group_outcome_new();
        enum group_state before = g->classic.state;
        int32_t generation = g->classic.generation;
        struct group_wait *wait = group_wait_new(req, done);
        group_wait_park(wait);
        in->token = wait;
        if (g->consumer != nullptr)
            groups_consumer_join(gs, id, g, in, &o->fx);
        else
            group_classic_join(&g->classic, in, clock_monotonic_ms(), &o->fx);
        log_state(g, id, before, generation);
        group_outcome_apply(gs, slot, id, g, o);
        group_slot_due(gs, slot, g);
    }
    mutex_unlock(&slot->lock);
    if (err != ERR_NONE) {
        struct group_reply reply = {.kind = GROUP_REPLY_JOIN,
                                    .err = err,
                                    .generation = -1,
                                    .leader = SLICE(""),
                                    .member_id = in->member_id};
        done(req, &reply);
    }
}

void groups_sync(struct groups *gs, struct request *req, struct slice id, struct group_sync *in,
                 group_replied *done)
{
    struct group_slot *slot = groups_slot(gs, id);
    struct hosted_group *g;
    mutex_lock(&slot->lock);
    enum error_code err = enter(gs, slot, id, false, &g);
    if (err == ERR_NONE && in->assignments_count > 0)
        err = group_charge(slot, id, g, req);
    if (err == ERR_NONE) {
        struct group_outcome *o = group_outcome_new();
        struct group_wait *wait = group_wait_new(req, done);
        group_wait_park(wait);
        in->token = wait;
        if (g->consumer != nullptr)
            groups_consumer_sync(gs, id, g, in, &o->fx);
        else
            group_classic_sync(&g->classic, in, clock_monotonic_ms(), &o->fx);
        group_outcome_apply(gs, slot, id, g, o);
        group_slot_due(gs, slot, g);
    }
    mutex_unlock(&slot->lock);
    if (err == ERR_COORDINATOR_LOAD_IN_PROGRESS)
        err = ERR_REBALANCE_IN_PROGRESS; /* Java's clients survive only this one */
    if (err != ERR_NONE) {
        struct group_reply reply = {.kind = GROUP_REPLY_SYNC, .err = err, .assignment = SLICE("")};
        done(req, &reply);
    }
}

/* --- Heartbeat, LeaveGroup --- */

enum error_code groups_heartbeat(struct groups *gs, struct slice id, struct slice member_id,
                                 struct slice instance_id, int32_t generation)
{
    struct group_slot *slot = groups_slot(gs, id);
    struct hosted_group *g;
    mutex_lock(&slot->lock);
    enum error_code err = enter(gs, slot, id, false, &g);
    if (err == ERR_NONE && g->consumer != nullptr)
        err = groups_consumer_beat(gs, g, member_id, instance_id, generation);
    else if (err == ERR_NONE)
        err = group_classic_heartbeat(&g->classic, member_id, instance_id, generation,
                                      clock_monotonic_ms());
    mutex_unlock(&slot->lock);
    /* As in Kafka. The member cannot do anything about this, and its session timeout starts again
     * here. */
    return err == ERR_COORDINATOR_LOAD_IN_PROGRESS ? ERR_NONE : err;
}

static void leave_classic(struct group_classic *g, struct group_leaving *members, int count,
                          struct group_effects *fx)
{
    FOR_EACH (m, members, count) {
        size_t note = fx->notes.count;
        m->err = group_classic_leave(g, m->member_id, m->instance_id, fx);
        group_note_said(fx, note, m->reason);
    }
    group_classic_left(g, clock_monotonic_ms(), fx);
}

enum error_code groups_leave(struct groups *gs, struct slice id, struct group_leaving *members,
                             int count)
{
    struct group_slot *slot = groups_slot(gs, id);
    struct hosted_group *g;
    mutex_lock(&slot->lock);
    enum error_code err = enter(gs, slot, id, false, &g);
    if (err == ERR_NONE) {
        struct group_outcome *o = group_outcome_new();
        if (g->consumer != nullptr)
            groups_consumer_leave(gs, id, g, members, count, &o->fx);
        else
            leave_classic(&g->classic, members, count, &o->fx);
        group_outcome_apply(gs, slot, id, g, o);
        group_slot_due(gs, slot, g);
    } else if (err == ERR_UNKNOWN_MEMBER_ID) {
        FOR_EACH (m, members, count)
            m->err = err;
        err = ERR_NONE; /* there is no such group, so none of the members is in it */
    }
    mutex_unlock(&slot->lock);
    return err;
}

/* --- Offsets --- */

enum error_code groups_check_fetch(struct groups *gs, struct slice id, struct slice member_id,
                                   int32_t epoch)
{
    struct group_slot *slot = groups_slot(gs, id);
    struct hosted_group *g;
    mutex_lock(&slot->lock);
    enum error_code err = group_slot_check(gs, slot);
    if (err == ERR_NONE && (epoch >= 0 || !slice_is_null(member_id))) {
        err = group_slot_find(gs, slot, id, false, &g);
        if (err == ERR_NONE && g != nullptr && g->consumer != nullptr)
            err = group_consumer_check_fetch(g->consumer, member_id, epoch);
        else if (err == ERR_NONE && g != nullptr && g->kind != nullptr && group_commits_offsets(g))
            err = g->kind->check_fetch(g->state, member_id, epoch);
    }
    mutex_unlock(&slot->lock);
    return err;
}

bool groups_may_speak_soon(struct groups *gs, struct slice id)
{
    struct group_slot *slot = groups_slot(gs, id);
    mutex_lock(&slot->lock);
    bool refused = group_slot_check(gs, slot) != ERR_NONE;
    bool ours = slot->ours;
    mutex_unlock(&slot->lock);
    return refused && ours && !atomic_load(&gs->parts.self->resigned);
}

static enum error_code check_consumer_commit(const struct groups *gs, const struct hosted_group *g,
                                             const struct group_committer *who,
                                             const struct commit_offsets *c)
{
    struct image *img = quorum_image(gs->parts.quorum);
    struct partition_set partitions = {0};
    FOR_EACH (row, c->offsets, c->offsets_count) {
        const struct image_topic *topic = img ? image_find_topic(img, row->topic) : nullptr;
        partition_set_push(&partitions, topic ? topic->id : UUID_ZERO, row->partition, 0);
    }
    struct consumer_commit in = {.member_id = who->member_id,
                                 .epoch = who->generation,
                                 .modern = who->modern,
                                 .partitions = partitions.items,
                                 .partitions_count = partitions.count};
    enum error_code err = group_consumer_check_commit(g->consumer, &in);
    partition_set_deinit(&partitions);
    image_unref(img);
    return err;
}

static enum error_code check_kind_commit(const struct groups *gs, const struct hosted_group *g,
                                         const struct group_committer *who,
                                         const struct commit_offsets *c)
{
    if (!group_commits_offsets(g))
        return ERR_GROUP_ID_NOT_FOUND;
    struct image *img = quorum_image(gs->parts.quorum);
    enum error_code err = g->kind->check_commit(g->state, img, who, c);
    image_unref(img);
    return err;
}

static enum error_code check_commit(struct groups *gs, struct group_slot *slot,
                                    const struct commit_offsets *c,
                                    const struct group_committer *who) HOLDS(slot->lock)
{
    struct slice id = c->group;
    struct hosted_group *g;
    bool simple_group = false;
    enum error_code err = group_slot_check(gs, slot);
    if (err == ERR_NONE)
        err = group_slot_find(gs, slot, id, false, &g);
    if (err != ERR_NONE)
        return err;
    if (g != nullptr && g->kind != nullptr)
        return check_kind_commit(gs, g, who, c);
    if (g != nullptr && g->consumer != nullptr)
        return check_consumer_commit(gs, g, who, c);
    if (g != nullptr)
        return group_classic_check_commit(&g->classic, who->member_id, who->instance_id,
                                          who->generation, clock_monotonic_ms());
    if (who->generation < 0)
        return ERR_NONE;
    err = group_has_offsets(gs, id, &simple_group);
    if (err != ERR_NONE || simple_group)
        return err != ERR_NONE ? err : ERR_UNKNOWN_MEMBER_ID;
    return who->group_must_exist ? ERR_GROUP_ID_NOT_FOUND : ERR_ILLEGAL_GENERATION;
}

struct commit_wait {
    struct group_slot *slot;
    struct slice id; /* in the request's frame */
    request_submitted *done;
};

static void committing_add(struct group_slot *slot, struct slice id, intptr_t more)
    HOLDS(slot->lock)
{
    intptr_t count = (intptr_t)map_find(&slot->committing, id) + more;
    if (count > 0)
        map_put(&slot->committing, id, (void *)count);
    else
        map_remove(&slot->committing, id);
}

static void commit_done(struct request *req, void *arg, enum error_code err, struct slice value)
{
    struct commit_wait *wait = arg;
    mutex_lock(&wait->slot->lock);
    committing_add(wait->slot, wait->id, -1);
    mutex_unlock(&wait->slot->lock);
    wait->done(req, nullptr, err, value);
}

/* Counts a commit that is under way. commit_done() counts it off and then calls `done`. */
static struct commit_wait *commit_wait_new(struct request *req, struct group_slot *slot,
                                           struct slice id, request_submitted *done)
    HOLDS(slot->lock)
{
    struct commit_wait *wait = arena_need(&req->arena, sizeof(*wait));
    *wait = (struct commit_wait){slot, id, done};
    committing_add(slot, id, 1);
    return wait;
}

void groups_commit(struct groups *gs, struct request *req, const struct group_committer *who,
                   struct commit_offsets *c, request_submitted *done)
{
    thread_assert(&NET);
    struct group_slot *slot = groups_slot(gs, c->group);
    mutex_lock(&slot->lock);
    enum error_code err = check_commit(gs, slot, c, who);
    if (err == ERR_NONE &&
        group_commit_is_late(gs, slot, who->member_id, req->conn->opened_us, c)) {
        LOG_INFO("a commit from an old connection would lower offsets, closing the connection",
                 "group=" SLICE_FMT " peer=%s", SLICE_ARG(c->group), req->conn->peer);
        err = ERR_COORDINATOR_NOT_AVAILABLE;
        req->close_after = true;
    }
    bool submit = err == ERR_NONE && c->offsets_count > 0;
    if (submit) {
        c->slot = slot->number;
        c->slot_epoch = slot->epoch;
        request_submit(req, COMMAND(commit_offsets, c), COMMIT_MS, commit_done,
                       commit_wait_new(req, slot, c->group, done));
    }
    mutex_unlock(&slot->lock);
    if (!submit)
        done(req, nullptr, err, SLICE_NULL);
}

/* As in Kafka, a transaction may commit offsets without naming a member, and also during a
 * rebalance. */
static enum error_code check_txn_commit(struct groups *gs, struct group_slot *slot,
                                        const struct commit_offsets *c,
                                        const struct group_committer *who) HOLDS(slot->lock)
{
    if (who->generation < 0 && who->member_id.size == 0 && slice_is_null(who->instance_id)) {
        struct hosted_group *g = nullptr;
        enum error_code err = group_slot_check(gs, slot);
        if (err == ERR_NONE)
            err = group_slot_find(gs, slot, c->group, false, &g);
        return g != nullptr && !group_commits_offsets(g) ? ERR_GROUP_ID_NOT_FOUND : err;
    }
    enum error_code err = check_commit(gs, slot, c, who);
    if (err == ERR_STALE_MEMBER_EPOCH)
        return ERR_ILLEGAL_GENERATION; /* the error code that producers know */
    return err == ERR_REBALANCE_IN_PROGRESS ? ERR_NONE : err;
}

void groups_commit_txn(struct groups *gs, struct request *req, const struct group_committer *who,
                       struct commit_txn_offsets *c, request_submitted *done)
{
    struct group_slot *slot = groups_slot(gs, c->commit.group);
    mutex_lock(&slot->lock);
    enum error_code err = check_txn_commit(gs, slot, &c->commit, who);
    struct commit_txn_offsets kept = *c;
    if (err == ERR_NONE)
        err = group_drop_given_up(gs, slot, req, who->member_id, &kept.commit);
    /* If no offset is left, the command still checks the producer and begins its transaction. */
    bool submit = err == ERR_NONE && c->commit.offsets_count > 0;
    if (submit) {
        kept.commit.slot = slot->number;
        kept.commit.slot_epoch = slot->epoch;
        request_submit(req, COMMAND(commit_txn_offsets, &kept), COMMIT_MS, commit_done,
                       commit_wait_new(req, slot, c->commit.group, done));
    }
    mutex_unlock(&slot->lock);
    if (!submit)
        done(req, nullptr, err, SLICE_NULL);
}

/* --- Describe, list --- */

static void describe_members(const struct group_classic *g, struct arena *arena,
                             struct group_view *view)
{
    bool stable = g->state == GROUP_STABLE;
    size_t size = ((size_t)g->members_count + 1) * sizeof(*view->members);
    view->members = arena_need(arena, size);
    LIST_FOR_EACH (m, &g->members, struct group_member, link)
        view->members[view->members_count++] = (struct group_view_member){
            .id = arena_copy(arena, m->id),
            .instance_id = arena_copy(arena, m->instance_id),
            .client_id = arena_copy(arena, m->client_id),
            .client_host = arena_copy(arena, m->client_host),
            .metadata = stable ? arena_copy(arena, group_member_metadata(g, m)) : SLICE(""),
            .assignment = stable ? arena_copy(arena, m->assignment) : SLICE(""),
        };
}

static void view_fill_consumer(const struct group_consumer *g, struct group_view *view)
{
    view->exists = true;
    view->is_consumer = true;
    view->type = "consumer";
    view->state = group_consumer_state_name(g);
    view->protocol_type = SLICE("consumer");
}

static void view_fill(const struct hosted_group *group, struct arena *arena, bool members,
                      struct group_view *view)
{
    const struct group_classic *g = &group->classic;
    view->size = group_members_count(group);
    if (group->consumer != nullptr) {
        view_fill_consumer(group->consumer, view);
        return;
    }
    view->exists = true;
    if (group->kind != nullptr) {
        view->type = group->kind->type;
        view->protocol_type = slice_from_text(view->type);
        view->state = group->kind->state_name(group->state);
        return;
    }
    view->state = group_state_name(g->state);
    if (!slice_is_null(g->protocol_type))
        view->protocol_type = arena_copy(arena, g->protocol_type);
    if (g->state == GROUP_STABLE)
        view->protocol_name = arena_copy(arena, g->protocol_name);
    if (members)
        describe_members(g, arena, view);
}

static struct group_view view_of(struct slice id)
{
    return (struct group_view){.id = id,
                               .type = "classic",
                               .state = "Dead",
                               .protocol_type = SLICE(""),
                               .protocol_name = SLICE("")};
}

/* Returns true for a group that has only given out member ids, and none of them has joined yet.
 * Such a group is not shown. */
static bool is_unborn(const struct hosted_group *g)
{
    return g->consumer == nullptr && g->kind == nullptr && g->classic.state == GROUP_EMPTY &&
           g->classic.generation == 0;
}

struct group_view groups_describe(struct groups *gs, struct slice id, struct arena *arena)
{
    struct group_slot *slot = groups_slot(gs, id);
    struct group_view view = view_of(id);
    struct hosted_group *g = nullptr;
    bool owned = false, offsets = false;
    mutex_lock(&slot->lock);
    view.err = group_slot_check(gs, slot);
    if (view.err == ERR_NONE)
        view.err = group_slot_peek(gs, slot, id, &g, &owned);
    bool born = g != nullptr && !is_unborn(g);
    if (view.err == ERR_NONE && !born)
        view.err = group_has_offsets(gs, id, &offsets);
    if (born)
        view_fill(g, arena, true, &view);
    mutex_unlock(&slot->lock);
    if (offsets) {
        view.exists = true; /* consumers that only commit offsets */
        view.state = group_state_name(GROUP_EMPTY);
    }
    if (owned)
        group_free(g);
    return view;
}

struct group_views {
    struct groups *gs;
    struct arena *arena;
    VEC(struct group_view) list;
};

/* Adds a stored group to the list. If the group is in memory, that state is newer. */
static void list_one(void *arg, struct slice id, struct slice blob)
{
    struct group_views *views = arg;
    struct groups *gs = views->gs;
    struct group_slot *slot = groups_slot(gs, id);
    struct group_view view = view_of(id);
    view.state = group_state_name(GROUP_EMPTY);
    mutex_lock(&slot->lock);
    bool mine = slot->ours;
    struct hosted_group *known = mine ? map_find(&slot->groups, id) : nullptr, *stored = nullptr;
    if (mine && known == nullptr && !slice_is_null(blob)) {
        stored = group_new(gs);
        (void)!group_decode(gs, id, blob, stored);
    }
    const struct hosted_group *g = known != nullptr ? known : stored;
    if (g != nullptr && !g->gone)
        view_fill(g, views->arena, false, &view);
    mutex_unlock(&slot->lock);
    if (stored != nullptr)
        group_free(stored);
    if (!mine)
        return;
    view.id = arena_copy(views->arena, id);
    vec_push(&views->list, view);
}

static void list_unwritten(struct groups *gs, struct arena *arena, size_t stored,
                           struct group_views *views)
{
    struct map known = {0};
    for (size_t i = 0; i < stored; i++)
        map_put(&known, views->list.items[i].id, gs);
    FOR_EACH (slot, gs->slots, COORDINATOR_SLOTS) {
        mutex_lock(&slot->lock);
        MAP_FOR_EACH (entry, &slot->groups) {
            const struct hosted_group *g = entry->value;
            if (g->gone || map_find(&known, entry->key) != nullptr)
                continue;
            struct group_view view = view_of(arena_copy(arena, entry->key));
            view_fill(g, arena, false, &view);
            vec_push(&views->list, view);
        }
        mutex_unlock(&slot->lock);
    }
    map_deinit(&known);
}

enum error_code groups_list(struct groups *gs, struct arena *arena, struct group_view **out,
                            int *count)
{
    struct group_views views = {.gs = gs, .arena = arena};
    *out = nullptr;
    *count = 0;
    if (!self_has_lease(gs->parts.self))
        return ERR_COORDINATOR_NOT_AVAILABLE;
    FOR_EACH (slot, gs->slots, COORDINATOR_SLOTS) {
        mutex_lock(&slot->lock);
        /* This applies the newest image. The slots of other nodes are left out. */
        enum error_code ours = group_slot_check(gs, slot);
        mutex_unlock(&slot->lock);
        if (ours != ERR_NONE && ours != ERR_NOT_COORDINATOR)
            return ours;
    }
    enum error_code err = ERR_NONE;
    if (quorum_each_group(gs->parts.quorum, list_one, &views) < 0)
        err = ERR_COORDINATOR_NOT_AVAILABLE;
    if (err == ERR_NONE) {
        list_unwritten(gs, arena, views.list.count, &views);
        *count = (int)views.list.count;
        *out = arena_need(arena, (views.list.count + 1) * sizeof(**out));
        if (views.list.count > 0)
            memcpy(*out, views.list.items, views.list.count * sizeof(**out));
    }
    vec_deinit(&views.list);
    return err;
}
