/* The members of a classic group, and their vote on a protocol. */
#include <stdlib.h>

#include "coord/groups/classic/group_internal.h"

/* How many members support a protocol. */
struct group_support {
    int32_t members;
    int32_t votes; /* only within group_protocol_select() */
};

struct slice group_slice_copy(struct slice s)
{
    if (slice_is_null(s))
        return SLICE_NULL;
    uint8_t *data = mem_alloc(s.size + 1);
    if (s.size > 0)
        memcpy(data, s.data, s.size);
    return slice_of(data, s.size);
}

void group_slice_free(struct slice *s)
{
    free((void *)s->data);
    *s = SLICE_NULL;
}

void group_slice_set(struct slice *s, struct slice value)
{
    struct slice copy = group_slice_copy(value);
    group_slice_free(s);
    *s = copy;
}

static void protocols_free(struct group_member *m)
{
    FOR_EACH (p, m->protocols, m->protocols_count) {
        group_slice_free(&p->name);
        group_slice_free(&p->metadata);
    }
    free(m->protocols);
    m->protocols = nullptr;
    m->protocols_count = 0;
}

static void member_fill(struct group_member *m, const struct group_join *in)
{
    protocols_free(m);
    m->protocols = mem_zalloc(((size_t)in->protocols_count + 1) * sizeof(*m->protocols));
    FOR_EACH (p, in->protocols, in->protocols_count)
        m->protocols[m->protocols_count++] =
            (struct group_protocol){group_slice_copy(p->name), group_slice_copy(p->metadata)};
    m->session_timeout_ms = in->session_timeout_ms;
    m->rebalance_timeout_ms = in->rebalance_timeout_ms;
    group_slice_set(&m->client_id, in->client_id);
    group_slice_set(&m->client_host, in->client_host);
}

struct group_member *group_member_new(struct slice id, const struct group_join *in)
{
    struct group_member *m = mem_zalloc(sizeof(*m));
    m->id = group_slice_copy(id);
    m->instance_id = group_slice_copy(in->instance_id);
    m->assignment = group_slice_copy(SLICE(""));
    m->is_new = true;
    member_fill(m, in);
    return m;
}

/* Counts the member's protocols (sign 1), or takes them out (sign -1). */
static void supports_count(struct group_classic *g, const struct group_member *m, int sign)
{
    struct map counted = {0}; /* a member may name a protocol twice */
    FOR_EACH (p, m->protocols, m->protocols_count) {
        if (map_put(&counted, p->name, p) != nullptr)
            continue;
        struct group_support *support = map_find(&g->supports, p->name);
        if (support == nullptr) {
            support = mem_zalloc(sizeof(*support));
            map_put(&g->supports, p->name, support);
        }
        support->members += sign;
        if (support->members == 0)
            free(map_remove(&g->supports, p->name));
    }
    map_deinit(&counted);
}

void group_member_add(struct group_classic *g, struct group_member *m)
{
    list_push_back(&g->members, &m->link);
    g->members_count++;
    map_put(&g->by_id, m->id, m);
    if (!slice_is_null(m->instance_id))
        map_put(&g->by_instance_id, m->instance_id, m);
    supports_count(g, m, 1);
}

void group_member_update(struct group_classic *g, struct group_member *m,
                         const struct group_join *in)
{
    supports_count(g, m, -1);
    member_fill(m, in);
    supports_count(g, m, 1);
}

void group_member_rename(struct group_classic *g, struct group_member *m, struct slice id)
{
    map_remove(&g->by_id, m->id);
    group_slice_set(&m->id, id);
    map_put(&g->by_id, m->id, m);
}

void group_member_remove(struct group_classic *g, struct group_member *m)
{
    CHECK(m->join_token == nullptr && m->sync_token == nullptr);
    list_remove(&m->link);
    g->members_count--;
    map_remove(&g->by_id, m->id);
    if (!slice_is_null(m->instance_id))
        map_remove(&g->by_instance_id, m->instance_id);
    supports_count(g, m, -1);
    if (slice_equal(g->leader, m->id))
        group_slice_free(&g->leader);
    protocols_free(m);
    group_slice_free(&m->id);
    group_slice_free(&m->instance_id);
    group_slice_free(&m->client_id);
    group_slice_free(&m->client_host);
    group_slice_free(&m->assignment);
    group_slice_free(&m->rejoin_leader);
    free(m);
}

struct group_member *group_member_find(const struct group_classic *g, struct slice id)
{
    return map_find(&g->by_id, id);
}

struct group_member *group_member_find_instance(const struct group_classic *g,
                                                struct slice instance_id)
{
    return map_find(&g->by_instance_id, instance_id);
}

bool group_member_matches(const struct group_member *m, const struct group_join *in)
{
    if (m->protocols_count != in->protocols_count)
        return false;
    for (int32_t i = 0; i < m->protocols_count; i++)
        if (!slice_equal(m->protocols[i].name, in->protocols[i].name) ||
            !slice_equal(m->protocols[i].metadata, in->protocols[i].metadata))
            return false;
    return true;
}

void group_pending_add(struct group_classic *g, struct slice id, int64_t deadline_ms)
{
    int64_t *value = mem_alloc(sizeof(*value));
    *value = deadline_ms;
    free(map_put(&g->pending, id, value));
}

bool group_pending_remove(struct group_classic *g, struct slice id)
{
    int64_t *deadline_ms = map_remove(&g->pending, id);
    bool found = deadline_ms != nullptr;
    free(deadline_ms);
    return found;
}

void group_pending_expire(struct group_classic *g, int64_t now_ms)
{
    VEC(struct slice) expired = {0};
    MAP_FOR_EACH (entry, &g->pending)
        if (*(const int64_t *)entry->value <= now_ms)
            vec_push(&expired, entry->key);
    FOR_EACH (id, expired.items, expired.count)
        group_pending_remove(g, *id);
    vec_deinit(&expired);
}

/* --- The vote --- */

static bool all_support(const struct group_classic *g, struct slice name)
{
    const struct group_support *support = map_find(&g->supports, name);
    return support != nullptr && support->members == g->members_count;
}

bool group_protocols_fit(const struct group_classic *g, const struct group_join *in)
{
    if (in->protocol_type.size == 0 || in->protocols_count <= 0)
        return false;
    if (g->members_count == 0)
        return true;
    if (!slice_equal(g->protocol_type, in->protocol_type))
        return false;
    FOR_EACH (p, in->protocols, in->protocols_count) {
        if (all_support(g, p->name))
            return true;
    }
    return false;
}

/* The first protocol in this member's order of preference that all members support. */
static struct slice vote(const struct group_classic *g, const struct group_member *m)
{
    FOR_EACH (p, m->protocols, m->protocols_count) {
        if (all_support(g, p->name))
            return p->name;
    }
    return SLICE_NULL;
}

struct slice group_protocol_select(struct group_classic *g)
{
    MAP_FOR_EACH (entry, &g->supports)
        ((struct group_support *)entry->value)->votes = 0;
    GROUP_MEMBERS(m, g)
    {
        struct group_support *support = map_find(&g->supports, vote(g, m));
        if (support != nullptr)
            support->votes++;
    }
    /* In a tie, the vote of the member that joined first decides. */
    struct slice best = SLICE_NULL;
    int32_t best_votes = 0;
    GROUP_MEMBERS(m, g)
    {
        struct slice name = vote(g, m);
        const struct group_support *support = map_find(&g->supports, name);
        if (support != nullptr && support->votes > best_votes) {
            best = name;
            best_votes = support->votes;
        }
    }
    return best;
}

struct slice group_member_metadata(const struct group_classic *g, const struct group_member *m)
{
    FOR_EACH (p, m->protocols, m->protocols_count) {
        if (slice_equal(p->name, g->protocol_name))
            return p->metadata;
    }
    return SLICE("");
}

bool group_slice_update(struct slice *text, struct slice value)
{
    if (slice_is_null(value) || (!slice_is_null(*text) && slice_equal(*text, value)))
        return false;
    group_slice_set(text, value);
    return true;
}

bool group_rack_update(struct slice *rack, struct slice told, bool joins)
{
    if (!joins || !slice_is_null(told) || slice_is_null(*rack))
        return group_slice_update(rack, told);
    group_slice_free(rack);
    return true;
}
