/* DescribeShareGroupOffsets (KIP-932, 1226): start offsets and lag, as the partitions' leaders have
 * them now. A partition without state has -1 and no error. */
#include "broker/core/config/share_settings.h"
#include "broker/core/coordinators/groups.h"
#include "broker/core/requests/access.h"
#include "broker/features/queues/queue_stats.h"
#include "broker/node.h"
#include "broker/observe/why/facts.h"

static void partition_fill(const struct queue_row *row,
                           struct describe_share_group_offsets_partition *o)
{
    o->start_offset = -1;
    if (row == nullptr)
        return;
    o->partition_index = row->partition;
    if (row->loaded) {
        o->start_offset = row->start_offset;
        o->leader_epoch = row->leader_epoch;
        o->lag = row->lag;
    } else {
        o->error_code = ERR_LEADER_NOT_AVAILABLE;
        o->error_message = row->why;
    }
}

/* Topics that the client may not describe are left out. */
static void all_fill(struct request *req, const struct queue_stats *stats,
                     struct describe_share_group_offsets_group_result *out) ON(NET)
{
    int count;
    const struct queue_row *rows = queue_stats_of(stats, out->group_id, &count);
    out->topics = describe_share_group_offsets_topic_result_array(&req->arena, count);
    struct describe_share_group_offsets_partition *all =
        describe_share_group_offsets_partition_array(&req->arena, count);
    for (int i = 0; i < count;) {
        struct describe_share_group_offsets_topic_result *o = &out->topics[out->topics_count];
        *o = (struct describe_share_group_offsets_topic_result){rows[i].topic, rows[i].topic_id,
                                                                &all[i], 0};
        for (; i < count && uuid_equal(rows[i].topic_id, o->topic_id); i++)
            partition_fill(&rows[i], &o->partitions[o->partitions_count++]);
        out->topics_count += access_shows(req, ACL_TOPIC, o->topic_name, ACL_DESCRIBE);
    }
}

static void topic_fill(struct request *req, const struct queue_stats *stats, struct slice group,
                       const struct describe_share_group_offsets_topic *t,
                       struct describe_share_group_offsets_topic_result *out) ON(NET)
{
    enum error_code err = access_check(req, ACL_TOPIC, t->topic_name, ACL_DESCRIBE);
    const struct image_topic *topic =
        err == ERR_NONE ? image_find_topic(req->image, t->topic_name) : nullptr;
    out->topic_name = t->topic_name;
    out->topic_id = topic != nullptr ? topic->id : UUID_ZERO;
    out->partitions =
        describe_share_group_offsets_partition_array(&req->arena, t->partitions_count);
    FOR_EACH (index, t->partitions, t->partitions_count) {
        struct describe_share_group_offsets_partition *o =
            &out->partitions[out->partitions_count++];
        o->partition_index = *index;
        o->error_code = (int16_t)err;
        partition_fill(queue_stats_find(stats, group, out->topic_id, *index), o);
    }
}

static void fill(struct request *req)
{
    thread_assert(&NET);
    const struct describe_share_group_offsets_request *in = req->in;
    struct describe_share_group_offsets_response *out = req->out;
    const struct queue_stats *stats = req->state;
    for (int32_t i = 0; i < in->groups_count; i++) {
        const struct describe_share_group_offsets_group *g = &in->groups[i];
        struct describe_share_group_offsets_group_result *o = &out->groups[i];
        if (o->error_code == ERR_NONE)
            o->error_code = (int16_t)request_room(req);
        if (o->error_code != ERR_NONE)
            continue;
        if (g->topics_count < 0) {
            all_fill(req, stats, o);
            continue;
        }
        o->topics = describe_share_group_offsets_topic_result_array(&req->arena, g->topics_count);
        FOR_EACH (t, g->topics, g->topics_count)
            topic_fill(req, stats, g->group_id, t, &o->topics[o->topics_count++]);
    }
    request_reply(req);
}

HANDLER(describe_share_group_offsets)
{
    thread_assert(&NET);
    struct queue_stats *stats = req->state = queue_stats_new(&req->arena, req->image);
    bool enabled = shares_enabled(req->image);
    out->groups = describe_share_group_offsets_group_result_array(&req->arena, in->groups_count);
    FOR_EACH (g, in->groups, in->groups_count) {
        enum error_code err = ERR_UNSUPPORTED_VERSION;
        if (enabled)
            err = access_check(req, ACL_GROUP, g->group_id, ACL_DESCRIBE);
        /* Kafka answers for named partitions on any broker. */
        if (err == ERR_NONE && g->topics_count < 0)
            err = groups_check_fetch(req->node->groups, g->group_id, SLICE_NULL, -1);
        if (err == ERR_NONE)
            queue_stats_want(stats, g->group_id);
        out->groups[out->groups_count].group_id = g->group_id;
        out->groups[out->groups_count++].error_code = (int16_t)err;
    }
    queue_stats_gather(stats, req, fill);
}
