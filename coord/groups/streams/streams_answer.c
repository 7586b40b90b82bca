/* The answer to a heartbeat: the member's tasks, statuses, and where the partitions are served. */
#include "coord/groups/streams/streams_internal.h"

#define STATUSES_MAX (STREAMS_MISSING_CLIENT_TAGS + 1)

void streams_answer_status(struct streams_heartbeat *beat, enum streams_status status,
                           struct slice detail)
{
    struct streams_group_heartbeat_response *out = beat->out;
    if (out->status == nullptr)
        out->status = streams_group_heartbeat_status_array(beat->arena, STATUSES_MAX);
    out->status[out->status_count++] =
        (struct streams_group_heartbeat_status){(int8_t)status, detail};
}

struct streams_group_heartbeat_task_ids_result *streams_tasks_list(const struct streams_topology *t,
                                                                   const struct partition_set *set,
                                                                   enum task_role role,
                                                                   struct arena *arena,
                                                                   int32_t *count)
{
    struct streams_group_heartbeat_task_ids_result *list =
        streams_group_heartbeat_task_ids_result_array(
            arena, (int32_t)MIN(set->count, (size_t)t->subtopologies_count));
    *count = 0;
    for (size_t i = 0, end; i < set->count; i = end) {
        end = partition_set_topic_end(set, i);
        if (task_role(&set->items[i]) != role)
            continue;
        struct streams_group_heartbeat_task_ids_result *ids = &list[(*count)++];
        const struct streams_subtopology *sub = &t->subtopologies[task_subtopology(&set->items[i])];
        ids->subtopology_id = arena_copy(arena, sub->told->subtopology_id);
        ids->partitions = arena_need(arena, (end - i) * sizeof(*ids->partitions));
        for (size_t k = i; k < end; k++)
            ids->partitions[ids->partitions_count++] = set->items[k].index;
    }
    return list;
}

/* --- Endpoints --- */

/* The members of a process have one endpoint. */
struct endpoint {
    const struct streams_member *first;
    struct partition_set tasks;
};

static struct streams_group_heartbeat_topic_partition *partitions_list(
    const struct streams_topology *t, const struct partition_set *set, enum task_role role,
    struct arena *arena, int32_t *count)
{
    VEC(struct streams_group_heartbeat_topic_partition) list = {0};
    int32_t subtopologies;
    struct streams_group_heartbeat_task_ids_result *tasks =
        streams_tasks_list(t, set, role, arena, &subtopologies);
    FOR_EACH (ids, tasks, subtopologies) {
        const struct streams_subtopology *sub =
            &t->subtopologies[streams_subtopology_find(t, ids->subtopology_id)];
        FOR_EACH (input, sub->inputs, sub->inputs_count) {
            int32_t n = 0; /* an input may have fewer partitions than there are tasks */
            while (n < ids->partitions_count && ids->partitions[n] < (*input)->existing)
                n++;
            if (n > 0)
                vec_push(&list, ((struct streams_group_heartbeat_topic_partition){
                                    arena_copy(arena, (*input)->name), ids->partitions, n}));
        }
    }
    *count = (int32_t)list.count;
    struct streams_group_heartbeat_topic_partition *copy =
        streams_group_heartbeat_topic_partition_array(arena, *count);
    for (int32_t i = 0; i < *count; i++)
        copy[i] = list.items[i];
    vec_deinit(&list);
    return copy;
}

static void endpoints_gather(const struct streams_group *g, struct arena *arena, struct map *all)
{
    MAP_FOR_EACH (entry, &g->members) {
        const struct streams_member *m = entry->value;
        if (slice_is_null(m->host))
            continue;
        struct slice key = arena_printf(arena, "%d " SLICE_FMT, m->port, SLICE_ARG(m->host));
        struct endpoint *e = map_find(all, key);
        if (e == nullptr) {
            e = arena_need(arena, sizeof(*e));
            e->first = m;
            map_put(all, key, e);
        }
        FOR_EACH (task, m->assigned.items, m->assigned.count)
            vec_push(&e->tasks, *task);
    }
}

static void endpoints_fill(const struct streams_group *g, struct streams_heartbeat *beat)
{
    struct streams_group_heartbeat_response *out = beat->out;
    struct map all = {0};
    endpoints_gather(g, beat->arena, &all);
    out->partitions_by_user_endpoint =
        streams_group_heartbeat_partitions_by_user_endpoint_array(beat->arena, (int32_t)all.count);
    out->partitions_by_user_endpoint_count = 0;
    MAP_FOR_EACH (entry, &all) {
        struct endpoint *e = entry->value;
        struct streams_group_heartbeat_partitions_by_user_endpoint *o =
            &out->partitions_by_user_endpoint[out->partitions_by_user_endpoint_count++];
        partition_set_sort(&e->tasks);
        o->user_endpoint.host = arena_copy(beat->arena, e->first->host);
        o->user_endpoint.port = e->first->port;
        o->active_partitions = partitions_list(g->topology, &e->tasks, TASK_ACTIVE, beat->arena,
                                               &o->active_partitions_count);
        o->standby_partitions = partitions_list(g->topology, &e->tasks, TASK_STANDBY, beat->arena,
                                                &o->standby_partitions_count);
        partition_set_deinit(&e->tasks);
    }
    map_deinit(&all);
}

/* --- Statuses --- */

static void missing_fill(const struct streams_topology *t, struct streams_heartbeat *beat)
{
    struct arena *arena = beat->arena;
    beat->missing = streams_group_heartbeat_topic_info_array(arena, t->topics_count);
    FOR_EACH (topic, t->topics, t->topics_count) {
        const struct streams_group_heartbeat_topic_info *told = topic->internal;
        if (told == nullptr || topic->existing > 0)
            continue;
        struct streams_group_heartbeat_topic_info *o = &beat->missing[beat->missing_count++];
        o->name = arena_copy(arena, topic->name);
        o->partitions = topic->needed;
        o->replication_factor = told->replication_factor;
        o->topic_configs =
            streams_group_heartbeat_key_value_array(arena, told->topic_configs_count);
        FOR_EACH (config, told->topic_configs, told->topic_configs_count)
            o->topic_configs[o->topic_configs_count++] = (struct streams_group_heartbeat_key_value){
                arena_copy(arena, config->key), arena_copy(arena, config->value)};
    }
}

static void tags_check(const struct streams_member *m, struct streams_heartbeat *beat)
{
    struct buffer missing = {0};
    struct slice rest = beat->required_tags, key;
    while (slice_next(&rest, ',', &key)) {
        bool has = key.size == 0;
        FOR_EACH (tag, m->tags.items, m->tags.count)
            has = has || slice_equal(tag->key, key);
        if (!has)
            buffer_printf(&missing, "%s" SLICE_FMT, missing.size > 0 ? ", " : "", SLICE_ARG(key));
    }
    if (missing.size > 0)
        streams_answer_status(
            beat, STREAMS_MISSING_CLIENT_TAGS,
            arena_printf(beat->arena,
                         "Missing required client tags for rack-aware standby assignment: "
                         "[" SLICE_FMT "]. Configure them via 'client.tag.<tagKey>' in your "
                         "Streams config.",
                         SLICE_ARG(buffer_slice(&missing))));
    buffer_deinit(&missing);
}

static void statuses_fill(const struct streams_group *g, const struct streams_member *m,
                          struct streams_heartbeat *beat)
{
    const struct streams_topology *t = g->topology;
    if (m->topology_epoch < t->epoch)
        streams_answer_status(
            beat, STREAMS_STALE_TOPOLOGY,
            arena_printf(beat->arena,
                         "The member's topology epoch %d is behind the group's topology epoch %d.",
                         m->topology_epoch, t->epoch));
    if (g->epoch > g->assignment_epoch)
        streams_answer_status(
            beat, STREAMS_ASSIGNMENT_DELAYED,
            g->delay_end_ms != GROUP_NEVER
                ? SLICE("Assignment delayed due to the configured initial rebalance delay.")
                : SLICE("Assignment delayed due to the configured assignment interval."));
    if (t->status != STREAMS_READY)
        streams_answer_status(beat, t->status, arena_copy(beat->arena, buffer_slice(&t->detail)));
    if (!slice_is_null(g->stopper))
        streams_answer_status(beat, STREAMS_SHUTDOWN,
                              arena_printf(beat->arena,
                                           "Streams group member " SLICE_FMT
                                           " encountered a fatal error and requested a shutdown "
                                           "for the entire application.",
                                           SLICE_ARG(g->stopper)));
    tags_check(m, beat);
}

void streams_answer(const struct streams_group *g, const struct streams_member *m, bool tasks,
                    struct streams_heartbeat *beat)
{
    struct streams_group_heartbeat_response *out = beat->out;
    out->member_id = arena_copy(beat->arena, m->id);
    out->member_epoch = m->epoch;
    out->heartbeat_interval_ms = g->config.heartbeat_ms;
    out->task_offset_interval_ms = g->config.offsets_interval_ms;
    out->acceptable_recovery_lag = g->config.recovery_lag;
    if (tasks) {
        out->active_tasks = streams_tasks_list(g->topology, &m->assigned, TASK_ACTIVE, beat->arena,
                                               &out->active_tasks_count);
        out->standby_tasks = streams_tasks_list(g->topology, &m->assigned, TASK_STANDBY,
                                                beat->arena, &out->standby_tasks_count);
        out->warmup_tasks_count = 0;
    }
    out->endpoint_information_epoch = g->endpoints_epoch;
    if (beat->in->endpoint_information_epoch != g->endpoints_epoch)
        endpoints_fill(g, beat);
    statuses_fill(g, m, beat);
    if (g->topology->status == STREAMS_MISSING_INTERNAL_TOPICS)
        missing_fill(g->topology, beat);
}
