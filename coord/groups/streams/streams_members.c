/* The members of a streams group, and what they tell about themselves. */
#include <stdlib.h>

#include "coord/groups/streams/streams_internal.h"

constexpr int PIECE_BYTES = 96; /* what the allocator and a map add to a small piece */

struct streams_member *streams_member_add(struct streams_group *g, struct slice id)
{
    struct streams_member *m = mem_zalloc(sizeof(*m));
    m->id = group_slice_copy(id);
    m->process_id = group_slice_copy(SLICE(""));
    m->previous_epoch = -1;
    m->revoke_deadline_ms = GROUP_NEVER;
    map_put(&g->members, id, m);
    return m;
}

static void tags_clear(struct streams_member *m)
{
    FOR_EACH (tag, m->tags.items, m->tags.count) {
        group_slice_free(&tag->key);
        group_slice_free(&tag->value);
    }
    vec_deinit(&m->tags);
}

static void member_free(struct streams_member *m)
{
    group_slice_free(&m->id);
    group_slice_free(&m->instance_id);
    group_slice_free(&m->rack);
    group_slice_free(&m->client_id);
    group_slice_free(&m->client_host);
    group_slice_free(&m->process_id);
    group_slice_free(&m->host);
    tags_clear(m);
    partition_set_deinit(&m->assigned);
    partition_set_deinit(&m->revoking);
    partition_set_deinit(&m->target);
    given_up_deinit(&m->given_up);
    vec_deinit(&m->offsets);
    vec_deinit(&m->end_offsets);
    free(m);
}

void streams_group_init(struct streams_group *g)
{
    *g = (struct streams_group){.delay_end_ms = GROUP_NEVER};
}

void streams_group_deinit(struct streams_group *g)
{
    MAP_FOR_EACH (entry, &g->members)
        member_free(entry->value);
    map_deinit(&g->members);
    streams_topology_free(g->topology);
    group_slice_free(&g->stopper);
}

void streams_endpoints_changed(struct streams_group *g, const struct streams_member *m)
{
    if (!slice_is_null(m->host))
        g->endpoints_epoch = g->endpoints_epoch % INT32_MAX + 1;
}

void streams_member_remove(struct streams_group *g, struct streams_member *m)
{
    streams_endpoints_changed(g, m);
    map_remove(&g->members, m->id);
    member_free(m);
    if (g->members.count == 0) {
        group_slice_free(&g->stopper);
        g->delay_end_ms = GROUP_NEVER;
    }
}

void streams_member_rename(struct streams_group *g, struct streams_member *m, struct slice id)
{
    map_remove(&g->members, m->id);
    group_slice_set(&m->id, id);
    map_put(&g->members, id, m);
    m->epoch = m->previous_epoch = 0;
    m->connected_us = 0;
}

struct streams_member *streams_member_find_instance(const struct streams_group *g,
                                                    struct slice instance_id)
{
    MAP_FOR_EACH (entry, &g->members) {
        struct streams_member *m = entry->value;
        if (!slice_is_null(m->instance_id) && slice_equal(m->instance_id, instance_id))
            return m;
    }
    return nullptr;
}

void streams_member_tag(struct streams_member *m, struct slice key, struct slice value)
{
    vec_push(&m->tags, ((struct streams_tag){group_slice_copy(key), group_slice_copy(value)}));
}

/* --- Updates. Each function returns true if it has changed something. --- */

/* A negative number means the same. */
static bool number_update(int32_t *number, int32_t told)
{
    if (told < 0 || *number == told)
        return false;
    *number = told;
    return true;
}

static bool tags_update(struct streams_member *m, const struct streams_group_heartbeat_request *in)
{
    bool same = (size_t)in->client_tags_count == m->tags.count;
    for (int32_t i = 0; same && i < in->client_tags_count; i++)
        same = slice_equal(in->client_tags[i].key, m->tags.items[i].key) &&
               slice_equal(in->client_tags[i].value, m->tags.items[i].value);
    if (same || in->client_tags_count < 0)
        return false;
    tags_clear(m);
    FOR_EACH (tag, in->client_tags, in->client_tags_count)
        streams_member_tag(m, tag->key, tag->value);
    return true;
}

/* A member that joins without an endpoint has none. */
static bool endpoint_update(struct streams_group *g, struct streams_member *m,
                            const struct streams_group_heartbeat_request *in)
{
    const struct streams_group_heartbeat_endpoint *told = in->user_endpoint;
    if (told == nullptr) {
        if (in->member_epoch != 0 || slice_is_null(m->host))
            return false;
        streams_endpoints_changed(g, m);
        group_slice_free(&m->host);
        return true;
    }
    if (!group_slice_update(&m->host, told->host) && m->port == told->port)
        return false;
    m->port = told->port;
    streams_endpoints_changed(g, m);
    return true;
}

/* A process may still have stores of tasks that do not exist any more. They are left out. */
static void offsets_update(const struct streams_topology *t, struct task_offsets *offsets,
                           const struct streams_group_heartbeat_task_offset *told, int32_t count)
{
    if (count >= 0)
        vec_deinit(offsets);
    FOR_EACH (one, told, count) {
        int32_t position = streams_subtopology_find(t, one->subtopology_id);
        if (position >= 0 && one->partition >= 0 && offsets->count < STREAMS_PARTITIONS_MAX)
            vec_push(offsets, ((struct task_offset){position, one->partition, one->offset}));
    }
}

bool streams_member_update(struct streams_group *g, struct streams_member *m,
                           const struct streams_heartbeat *beat, struct group_effects *fx)
{
    const struct streams_group_heartbeat_request *in = beat->in;
    bool matters = group_slice_update(&m->process_id, in->process_id);
    if (matters && in->member_epoch == 0) /* its new process may have some of its tasks */
        partition_set_deinit(&m->assigned);
    matters |= group_rack_update(&m->rack, in->rack_id, in->member_epoch == 0);
    matters |= tags_update(m, in);
    matters |= endpoint_update(g, m, in);
    matters |=
        number_update(&m->topology_epoch, in->topology != nullptr ? in->topology->epoch : -1);
    fx->changed |= matters;
    fx->changed |= group_slice_update(&m->instance_id, in->instance_id);
    fx->changed |= group_slice_update(&m->client_id, beat->client_id);
    fx->changed |= group_slice_update(&m->client_host, beat->client_host);
    fx->changed |= number_update(&m->rebalance_timeout_ms, in->rebalance_timeout_ms);
    offsets_update(g->topology, &m->offsets, in->task_offsets, in->task_offsets_count);
    offsets_update(g->topology, &m->end_offsets, in->task_end_offsets, in->task_end_offsets_count);
    return matters;
}

size_t streams_group_bytes(const struct streams_group *g)
{
    size_t bytes = sizeof(*g) + g->stopper.size;
    if (g->topology != nullptr) /* the names are keys of a map, too */
        bytes += g->topology->arena.used_bytes + g->topology->bytes.size +
                 g->topology->detail.capacity + g->topology->by_name.count * PIECE_BYTES;
    MAP_FOR_EACH (entry, &g->members) {
        const struct streams_member *m = entry->value;
        size_t tasks = m->assigned.count + m->revoking.count + m->target.count;
        bytes += sizeof(*m) + 4 * PIECE_BYTES + 2 * m->id.size + m->instance_id.size +
                 m->rack.size + m->client_id.size + m->process_id.size + m->host.size +
                 tasks * sizeof(struct set_partition) + given_up_bytes(&m->given_up) +
                 (m->offsets.count + m->end_offsets.count) * sizeof(struct task_offset);
        FOR_EACH (tag, m->tags.items, m->tags.count)
            bytes += PIECE_BYTES + tag->key.size + tag->value.size;
    }
    return bytes;
}
