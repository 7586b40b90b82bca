/* Checks the fields of a StreamsGroupHeartbeat. The order and the sentences are Apache Kafka's. */
#include "coord/groups/heartbeat_ids.h"
#include "coord/groups/streams/streams_group.h"

static const char *join_check(const struct streams_group_heartbeat_request *in)
{
    if (in->rebalance_timeout_ms < 0)
        return "RebalanceTimeoutMs must be provided in first request.";
    if (in->active_tasks_count != 0)
        return "ActiveTasks must be empty when (re-)joining.";
    if (in->standby_tasks_count != 0)
        return "StandbyTasks must be empty when (re-)joining.";
    if (in->warmup_tasks_count != 0)
        return "WarmupTasks must be empty when (re-)joining.";
    return in->topology == nullptr ? "Topology must be non-null when (re-)joining." : nullptr;
}

static const char *fields_check(const struct streams_group_heartbeat_request *in)
{
    int named = (in->active_tasks_count >= 0) + (in->standby_tasks_count >= 0) +
                (in->warmup_tasks_count >= 0);
    const char *blank =
        heartbeat_ids_check(in->member_id, in->group_id, in->instance_id, in->rack_id);
    if (blank != nullptr)
        return blank;
    if (in->member_epoch == 0)
        return join_check(in);
    if (in->member_epoch == CONSUMER_EPOCH_LEAVE_STATIC && slice_is_null(in->instance_id))
        return "InstanceId can't be null.";
    if (named != 0 && named != 3)
        return "If one task-type is non-null, all must be non-null.";
    return in->topology != nullptr ? "Topology can only be provided when (re-)joining." : nullptr;
}

static enum error_code topology_check(const struct streams_group_heartbeat_topology *t,
                                      struct arena *arena, struct slice *message)
{
    FOR_EACH (sub, t->subtopologies, t->subtopologies_count)
        FOR_EACH (info, sub->state_changelog_topics, sub->state_changelog_topics_count) {
            if (info->partitions == 0)
                continue;
            *message = arena_printf(arena,
                                    "Changelog topic " SLICE_FMT " must have an undefined "
                                    "partition count, but it is set to %d.",
                                    SLICE_ARG(info->name), info->partitions);
            return ERR_STREAMS_INVALID_TOPOLOGY;
        }
    FOR_EACH (sub, t->subtopologies, t->subtopologies_count)
        if (sub->source_topic_regex_count > 0) {
            *message = SLICE("Regular expressions for source topics are not supported yet.");
            return ERR_INVALID_REQUEST;
        }
    return ERR_NONE;
}

enum error_code streams_request_check(const struct streams_group_heartbeat_request *in,
                                      struct arena *arena, struct slice *message)
{
    *message = slice_from_text(fields_check(in));
    if (slice_is_null(*message) && in->member_epoch < CONSUMER_EPOCH_LEAVE_STATIC)
        *message = arena_printf(
            arena, "MemberEpoch is %d, but must be greater than or equal to -2.", in->member_epoch);
    if (!slice_is_null(*message))
        return ERR_INVALID_REQUEST;
    return in->topology != nullptr ? topology_check(in->topology, arena, message) : ERR_NONE;
}
