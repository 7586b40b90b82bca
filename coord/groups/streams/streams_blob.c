/*
 * The durable state of a streams group, in Kafka's flexible encoding:
 *
 *   [version 4] [time] [epoch] [assignment epoch] [epoch of the endpoints] [hash of the topics]
 *   [standbys] [stopper] [topology] [members] [tags]
 *
 * When a group is read, the members' sessions begin again.
 */
#include "coord/groups/streams/streams_internal.h"

static void put_tasks(struct wire_writer *w, const struct partition_set *set)
{
    wire_put_count(w, true, false, (int32_t)set->count);
    FOR_EACH (task, set->items, set->count) {
        wire_put_i8(w, (int8_t)task_role(task));
        wire_put_uvarint(w, (uint32_t)task_subtopology(task));
        wire_put_uvarint(w, (uint32_t)task->index);
        wire_put_uvarint(w, (uint32_t)task->epoch);
    }
}

static void put_member(struct wire_writer *w, const struct streams_member *m)
{
    wire_put_string(w, true, false, m->id);
    wire_put_string(w, true, true, m->instance_id);
    wire_put_string(w, true, true, m->rack);
    wire_put_string(w, true, false, m->client_id);
    wire_put_string(w, true, false, m->client_host);
    wire_put_string(w, true, false, m->process_id);
    wire_put_string(w, true, true, m->host);
    wire_put_u16(w, m->port);
    wire_put_count(w, true, false, (int32_t)m->tags.count);
    FOR_EACH (tag, m->tags.items, m->tags.count) {
        wire_put_string(w, true, false, tag->key);
        wire_put_string(w, true, false, tag->value);
    }
    wire_put_i32(w, m->rebalance_timeout_ms);
    wire_put_i32(w, m->topology_epoch);
    wire_put_i32(w, m->epoch);
    wire_put_i32(w, m->previous_epoch);
    wire_put_i8(w, (int8_t)m->state);
    put_tasks(w, &m->assigned);
    put_tasks(w, &m->revoking);
    put_tasks(w, &m->target);
    wire_put_uvarint(w, 0);
}

void streams_group_encode(const struct streams_group *g, int64_t time_ms, struct buffer *out)
{
    struct wire_writer w;
    wire_writer_init(&w, out);
    wire_put_i8(&w, STREAMS_BLOB_VERSION);
    wire_put_i64(&w, time_ms);
    wire_put_i32(&w, g->epoch);
    wire_put_i32(&w, g->assignment_epoch);
    wire_put_i32(&w, g->endpoints_epoch);
    wire_put_i64(&w, (int64_t)g->topics_hash);
    wire_put_i32(&w, g->standbys);
    wire_put_string(&w, true, true, g->stopper);
    wire_put_bytes(&w, true, false, g->topology != nullptr ? g->topology->bytes : SLICE(""));
    wire_put_count(&w, true, false, (int32_t)g->members.count);
    MAP_FOR_EACH (entry, &g->members)
        put_member(&w, entry->value);
    wire_put_uvarint(&w, 0);
    wire_writer_deinit(&w);
}

/* The count is not more than the bytes that are left. */
static int32_t get_count(struct wire_reader *r)
{
    int32_t count = 0;
    (void)wire_get_array(r, true, false, (struct wire_item){1, 1}, &count);
    return count;
}

static void get_tasks(struct wire_reader *r, const struct streams_topology *t,
                      struct partition_set *set)
{
    for (int32_t left = get_count(r); left > 0 && r->err == 0; left--) {
        int8_t role = wire_get_i8(r);
        uint32_t subtopology = wire_get_uvarint(r), index = wire_get_uvarint(r);
        if ((role != TASK_ACTIVE && role != TASK_STANDBY) || index > INT32_MAX ||
            subtopology >= (uint32_t)t->subtopologies_count)
            wire_fail(r, -EBADMSG);
        partition_set_push(set, task_key((enum task_role)role, (int32_t)subtopology),
                           (int32_t)index, (int32_t)wire_get_uvarint(r));
    }
    partition_set_sort(set);
}

static void get_member(struct wire_reader *r, struct streams_group *g, int64_t now_ms)
{
    struct slice id = wire_get_string(r, true, false);
    if (r->err != 0 || map_find(&g->members, id) != nullptr) {
        wire_fail(r, -EBADMSG);
        return;
    }
    struct streams_member *m = streams_member_add(g, id);
    m->instance_id = group_slice_copy(wire_get_string(r, true, true));
    m->rack = group_slice_copy(wire_get_string(r, true, true));
    m->client_id = group_slice_copy(wire_get_string(r, true, false));
    m->client_host = group_slice_copy(wire_get_string(r, true, false));
    group_slice_set(&m->process_id, wire_get_string(r, true, false));
    m->host = group_slice_copy(wire_get_string(r, true, true));
    m->port = wire_get_u16(r);
    for (int32_t left = get_count(r); left > 0 && r->err == 0; left--) {
        struct slice key = wire_get_string(r, true, false);
        streams_member_tag(m, key, wire_get_string(r, true, false));
    }
    m->rebalance_timeout_ms = wire_get_i32(r);
    m->topology_epoch = wire_get_i32(r);
    m->epoch = wire_get_i32(r);
    m->previous_epoch = wire_get_i32(r);
    int8_t state = wire_get_i8(r);
    if (state < CONSUMER_STABLE || state > CONSUMER_UNRELEASED)
        wire_fail(r, -EBADMSG);
    else
        m->state = (enum consumer_state)state;
    get_tasks(r, g->topology, &m->assigned);
    get_tasks(r, g->topology, &m->revoking);
    get_tasks(r, g->topology, &m->target);
    wire_skip_tags(r);
    m->session_deadline_ms = now_ms + g->config.session_ms;
    if (m->revoking.count > 0)
        m->revoke_deadline_ms = now_ms + m->rebalance_timeout_ms;
}

int streams_group_decode(struct streams_group *g, struct slice blob,
                         const struct consumer_event *event, int64_t *time_ms)
{
    struct arena arena;
    struct wire_reader r;
    arena_init(&arena, 0);
    wire_reader_init(&r, blob, &arena);
    bool known = wire_get_i8(&r) == STREAMS_BLOB_VERSION;
    *time_ms = wire_get_i64(&r);
    g->epoch = wire_get_i32(&r);
    g->assignment_epoch = wire_get_i32(&r);
    g->endpoints_epoch = wire_get_i32(&r);
    g->topics_hash = (uint64_t)wire_get_i64(&r);
    g->standbys = wire_get_i32(&r);
    g->stopper = group_slice_copy(wire_get_string(&r, true, true));
    struct slice topology = wire_get_bytes(&r, true, false);
    g->topology = topology.size > 0 ? streams_topology_decode(topology) : nullptr;
    int32_t count = get_count(&r);
    if (g->topology == nullptr && (count > 0 || topology.size > 0))
        wire_fail(&r, -EBADMSG);
    for (; count > 0 && r.err == 0; count--)
        get_member(&r, g, event->now_ms);
    wire_skip_tags(&r);
    bool good = known && r.err == 0 && wire_remaining(&r) == 0;
    arena_deinit(&arena);
    if (good && g->topology != nullptr)
        streams_topology_follow(g->topology, event->img);
    if (good) {
        g->is_unchecked = !streams_group_invariant(g, GROUP_WITH_MEMBERS);
        return 0;
    }
    streams_group_deinit(g);
    streams_group_init(g);
    *time_ms = 0;
    return -EBADMSG;
}
