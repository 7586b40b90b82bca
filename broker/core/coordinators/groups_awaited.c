/* Reads the deadlines of the members of each kind of group. Share groups wait for nobody. */
#include "broker/core/coordinators/groups_awaited.h"

#include "broker/core/coordinators/groups_internal.h"
#include "broker/core/coordinators/groups_streams.h"
#include "proto/base/clock.h"

constexpr int NAMED_MAX = 3;

struct awaiting {
    struct arena *arena;
    int64_t now_ms;
    struct node_facts_response *out;
};

struct wait {
    struct slice client, host;
    int64_t since_ms, deadline_ms;
    bool stays;
};

static void add(struct awaiting *a, struct wait w)
{
    if (w.deadline_ms == GROUP_NEVER || a->out->awaited_total++ >= NAMED_MAX)
        return;
    size_t slash = w.host.size > 0 && w.host.data[0] == '/';
    a->out->awaited[a->out->awaited_count++] = (struct node_facts_awaited_member){
        .client = arena_copy(a->arena, w.client),
        .host = arena_printf(a->arena, "%.*s", (int)(w.host.size - slash),
                             w.host.size > 0 ? (const char *)w.host.data + slash : ""),
        .waited_ms = a->now_ms - w.since_ms,
        .left_ms = w.deadline_ms - a->now_ms,
        .stays = w.stays};
}

static void classic_read(struct awaiting *a, const struct group_classic *g)
{
    LIST_FOR_EACH (m, &g->members, struct group_member, link) {
        struct wait w = {m->client_id, m->client_host, g->state_since_ms, GROUP_NEVER, false};
        if (g->state == GROUP_PREPARING_REBALANCE && m->join_token == nullptr) {
            w.deadline_ms = g->join_deadline_ms;
            w.stays = !slice_is_null(m->instance_id);
        } else if (g->state == GROUP_COMPLETING_REBALANCE && slice_equal(m->id, g->leader) &&
                   !m->synced) {
            w.deadline_ms = g->sync_deadline_ms;
        }
        add(a, w);
    }
}

static void consumer_read(struct awaiting *a, const struct group_consumer *g)
{
    LIST_FOR_EACH (m, &g->members, struct consumer_member, link) {
        int64_t deadline_ms = m->is_classic ? m->classic.join_deadline_ms : m->revoke_deadline_ms;
        add(a, (struct wait){m->client_id, m->client_host, deadline_ms - m->rebalance_timeout_ms,
                             deadline_ms, false});
    }
}

static void streams_read(struct awaiting *a, const struct streams_group *g)
{
    MAP_FOR_EACH (entry, &g->members) {
        const struct streams_member *m = entry->value;
        add(a, (struct wait){m->client_id, m->client_host,
                             m->revoke_deadline_ms - m->rebalance_timeout_ms, m->revoke_deadline_ms,
                             false});
    }
}

void groups_awaited(struct groups *gs, struct slice id, struct arena *arena,
                    struct node_facts_response *out)
{
    struct awaiting a = {arena, clock_monotonic_ms(), out};
    struct group_slot *slot = groups_slot(gs, id);
    out->awaited = node_facts_awaited_member_array(arena, NAMED_MAX);
    mutex_lock(&slot->lock);
    /* A group that rebalances is in memory. */
    const struct hosted_group *g = slot->ours ? map_find(&slot->groups, id) : nullptr;
    if (g != nullptr && g->kind == &STREAMS_KIND)
        streams_read(&a, g->state);
    else if (g != nullptr && g->consumer != nullptr)
        consumer_read(&a, g->consumer);
    else if (g != nullptr && g->kind == nullptr)
        classic_read(&a, &g->classic);
    mutex_unlock(&slot->lock);
}
