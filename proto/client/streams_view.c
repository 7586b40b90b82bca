/* Turns tasks into the partitions that they read. */
#include "proto/client/streams_view.h"

#include "proto/base/map.h"

static void partitions_fill(const struct map *subtopologies,
                            const struct streams_group_describe_assignment *tasks,
                            struct arena *arena, struct consumer_group_describe_assignment *out)
{
    VEC(struct consumer_group_describe_topic_partitions) list = {0};
    FOR_EACH (ids, tasks->active_tasks, tasks->active_tasks_count) {
        const struct streams_group_describe_subtopology *sub =
            map_find(subtopologies, ids->subtopology_id);
        struct consumer_group_describe_topic_partitions one = {
            .partitions = ids->partitions, .partitions_count = ids->partitions_count};
        if (sub == nullptr)
            continue;
        FOR_EACH (name, sub->source_topics, sub->source_topics_count) {
            one.topic_name = *name;
            vec_push(&list, one);
        }
        FOR_EACH (info, sub->repartition_source_topics, sub->repartition_source_topics_count) {
            one.topic_name = info->name;
            vec_push(&list, one);
        }
    }
    out->topic_partitions =
        consumer_group_describe_topic_partitions_array(arena, (int32_t)list.count);
    FOR_EACH (one, list.items, list.count)
        out->topic_partitions[out->topic_partitions_count++] = *one;
    vec_deinit(&list);
}

struct consumer_group_describe_group *streams_as_consumers(
    const struct streams_group_describe_group *group, struct arena *arena)
{
    struct consumer_group_describe_group *out = consumer_group_describe_group_array(arena, 1);
    struct map subtopologies = {0};
    if (group->topology != nullptr)
        FOR_EACH (sub, group->topology->subtopologies, group->topology->subtopologies_count)
            map_put(&subtopologies, sub->subtopology_id, sub);
    out->error_code = group->error_code;
    out->group_id = group->group_id;
    out->group_state = group->group_state;
    out->group_epoch = group->group_epoch;
    out->assignment_epoch = group->assignment_epoch;
    if (!slice_is_null(group->assignor_name))
        out->assignor_name = group->assignor_name;
    out->members = consumer_group_describe_member_array(arena, group->members_count);
    FOR_EACH (m, group->members, group->members_count) {
        struct consumer_group_describe_member *o = &out->members[out->members_count++];
        o->member_id = m->member_id;
        o->instance_id = m->instance_id;
        o->member_epoch = m->member_epoch;
        o->client_id = m->client_id;
        o->client_host = m->client_host;
        partitions_fill(&subtopologies, &m->assignment, arena, &o->assignment);
        partitions_fill(&subtopologies, &m->target_assignment, arena, &o->target_assignment);
    }
    map_deinit(&subtopologies);
    return out;
}
