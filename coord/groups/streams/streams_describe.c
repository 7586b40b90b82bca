/* A streams group as StreamsGroupDescribe shows it. */
#include <stdlib.h>

#include "coord/groups/streams/streams_internal.h"
#include "proto/base/order.h"

const char *streams_group_state_name(const struct streams_group *g)
{
    if (g->members.count == 0)
        return "Empty";
    if (g->topology->status != STREAMS_READY)
        return "NotReady";
    if (g->epoch > g->assignment_epoch)
        return "Assigning";
    MAP_FOR_EACH (entry, &g->members)
        if (!streams_member_is_reconciled(g, entry->value))
            return "Reconciling";
    return "Stable";
}

/* Also for structs that begin with their name. */
ORDER_BY_VALUE(compare_names, struct slice)

static struct slice *names_copy(struct arena *arena, const struct slice *names, int32_t count)
{
    struct slice *copy = arena_need(arena, ((size_t)count + 1) * sizeof(*copy));
    for (int32_t i = 0; i < count; i++)
        copy[i] = arena_copy(arena, names[i]);
    qsort(copy, (size_t)count, sizeof(*copy), compare_names);
    return copy;
}

static struct streams_group_describe_topic_info *topics_describe(
    const struct streams_topology *t, struct arena *arena,
    const struct streams_group_heartbeat_topic_info *told, int32_t count)
{
    struct streams_group_describe_topic_info *list =
        streams_group_describe_topic_info_array(arena, count);
    FOR_EACH (o, list, count) {
        const struct streams_group_heartbeat_topic_info *info = &told[o - list];
        const struct streams_topic *topic = map_find(&t->by_name, info->name);
        o->name = arena_copy(arena, info->name);
        o->partitions = t->laid_out ? topic->needed : info->partitions;
        o->replication_factor = info->replication_factor;
        o->topic_configs = streams_group_describe_key_value_array(arena, info->topic_configs_count);
        FOR_EACH (config, info->topic_configs, info->topic_configs_count)
            o->topic_configs[o->topic_configs_count++] = (struct streams_group_describe_key_value){
                arena_copy(arena, config->key), arena_copy(arena, config->value)};
    }
    if (count > 0)
        qsort(list, (size_t)count, sizeof(*list), compare_names);
    return list;
}

static struct streams_group_describe_topology *topology_describe(const struct streams_topology *t,
                                                                 struct arena *arena)
{
    struct streams_group_describe_topology *out = arena_need(arena, sizeof(*out));
    out->epoch = t->epoch;
    out->subtopologies = streams_group_describe_subtopology_array(arena, t->subtopologies_count);
    FOR_EACH (sub, t->subtopologies, t->subtopologies_count) {
        const struct streams_group_heartbeat_subtopology *s = sub->told;
        out->subtopologies[out->subtopologies_count++] =
            (struct streams_group_describe_subtopology){
                .subtopology_id = arena_copy(arena, s->subtopology_id),
                .source_topics = names_copy(arena, s->source_topics, s->source_topics_count),
                .source_topics_count = s->source_topics_count,
                .repartition_sink_topics =
                    names_copy(arena, s->repartition_sink_topics, s->repartition_sink_topics_count),
                .repartition_sink_topics_count = s->repartition_sink_topics_count,
                .state_changelog_topics = topics_describe(t, arena, s->state_changelog_topics,
                                                          s->state_changelog_topics_count),
                .state_changelog_topics_count = s->state_changelog_topics_count,
                .repartition_source_topics = topics_describe(t, arena, s->repartition_source_topics,
                                                             s->repartition_source_topics_count),
                .repartition_source_topics_count = s->repartition_source_topics_count,
            };
    }
    return out;
}

static struct streams_group_describe_task_ids *tasks_describe(const struct streams_topology *t,
                                                              const struct partition_set *set,
                                                              enum task_role role,
                                                              struct arena *arena, int32_t *count)
{
    struct streams_group_heartbeat_task_ids_result *ids =
        streams_tasks_list(t, set, role, arena, count);
    struct streams_group_describe_task_ids *list =
        streams_group_describe_task_ids_array(arena, *count);
    for (int32_t i = 0; i < *count; i++)
        list[i] = (struct streams_group_describe_task_ids){ids[i].subtopology_id, ids[i].partitions,
                                                           ids[i].partitions_count};
    return list;
}

static void assignment_describe(const struct streams_topology *t, const struct partition_set *set,
                                struct arena *arena, struct streams_group_describe_assignment *out)
{
    out->active_tasks = tasks_describe(t, set, TASK_ACTIVE, arena, &out->active_tasks_count);
    out->standby_tasks = tasks_describe(t, set, TASK_STANDBY, arena, &out->standby_tasks_count);
}

/* The ids are those of the described topology, which has the group's order. */
static struct streams_group_describe_task_offset *offsets_describe(
    const struct streams_group_describe_topology *t, const struct task_offsets *offsets,
    struct arena *arena, int32_t *count)
{
    struct streams_group_describe_task_offset *list =
        streams_group_describe_task_offset_array(arena, (int32_t)offsets->count);
    FOR_EACH (o, offsets->items, offsets->count)
        list[(*count)++] = (struct streams_group_describe_task_offset){
            t->subtopologies[o->subtopology].subtopology_id, o->partition, o->offset};
    return list;
}

static void member_describe(const struct streams_group *g, const struct streams_member *m,
                            struct arena *arena, struct streams_group_describe_group *group)
{
    struct streams_group_describe_member *out = &group->members[group->members_count++];
    out->member_id = arena_copy(arena, m->id);
    out->member_epoch = m->epoch;
    out->instance_id = arena_copy(arena, m->instance_id);
    out->rack_id = arena_copy(arena, m->rack);
    out->client_id = arena_copy(arena, m->client_id);
    out->client_host = arena_copy(arena, m->client_host);
    out->topology_epoch = m->topology_epoch;
    out->process_id = arena_copy(arena, m->process_id);
    if (!slice_is_null(m->host)) {
        out->user_endpoint = arena_need(arena, sizeof(*out->user_endpoint));
        out->user_endpoint->host = arena_copy(arena, m->host);
        out->user_endpoint->port = m->port;
    }
    out->client_tags = streams_group_describe_key_value_array(arena, (int32_t)m->tags.count);
    FOR_EACH (tag, m->tags.items, m->tags.count)
        out->client_tags[out->client_tags_count++] = (struct streams_group_describe_key_value){
            arena_copy(arena, tag->key), arena_copy(arena, tag->value)};
    out->task_offsets =
        offsets_describe(group->topology, &m->offsets, arena, &out->task_offsets_count);
    out->task_end_offsets =
        offsets_describe(group->topology, &m->end_offsets, arena, &out->task_end_offsets_count);
    struct partition_set held = {0};
    partition_set_copy(&held, &m->assigned);
    partition_set_add(&held, &m->revoking);
    assignment_describe(g->topology, &held, arena, &out->assignment);
    partition_set_deinit(&held);
    assignment_describe(g->topology, &m->target, arena, &out->target_assignment);
}

void streams_group_describe(struct streams_group *g, const struct image *img, struct arena *arena,
                            struct streams_group_describe_group *out)
{
    if (g->topology != nullptr) {
        streams_topology_follow(g->topology, img);
        out->topology = topology_describe(g->topology, arena);
    }
    out->group_state = slice_from_text(streams_group_state_name(g));
    out->group_epoch = g->epoch;
    out->assignment_epoch = g->assignment_epoch;
    out->assignor_name = SLICE("sticky");
    out->members = streams_group_describe_member_array(arena, (int32_t)g->members.count);
    MAP_FOR_EACH (entry, &g->members)
        member_describe(g, entry->value, arena, out);
}
