/* StreamsGroupDescribe (KIP-1071): streams groups, with their topology, members and tasks. */
#include "broker/core/coordinators/groups_streams.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"

constexpr int DESCRIPTION_NOT_STORED = 1;

static bool may_see_names(struct request *req, const struct slice *names, int32_t count)
{
    thread_assert(&NET);
    FOR_EACH (name, names, count)
        if (!access_allowed(req, ACL_TOPIC, *name, ACL_DESCRIBE))
            return false;
    return true;
}

static bool may_see_topics(struct request *req,
                           const struct streams_group_describe_topic_info *topics, int32_t count)
{
    FOR_EACH (topic, topics, count)
        if (!may_see_names(req, &topic->name, 1))
            return false;
    return true;
}

static bool may_see(struct request *req, const struct streams_group_describe_topology *t)
{
    FOR_EACH (s, t->subtopologies, t->subtopologies_count)
        if (!may_see_names(req, s->source_topics, s->source_topics_count) ||
            !may_see_names(req, s->repartition_sink_topics, s->repartition_sink_topics_count) ||
            !may_see_topics(req, s->repartition_source_topics,
                            s->repartition_source_topics_count) ||
            !may_see_topics(req, s->state_changelog_topics, s->state_changelog_topics_count))
            return false;
    return true;
}

static enum error_code check(struct request *req, struct slice id)
{
    thread_assert(&NET);
    if (!streams_enabled(req->image))
        return ERR_UNSUPPORTED_VERSION;
    enum error_code err = access_check(req, ACL_GROUP, id, ACL_DESCRIBE);
    if (err == ERR_NONE)
        err = request_room(req);
    return err == ERR_NONE && id.size == 0 ? ERR_INVALID_GROUP_ID : err;
}

static void one(struct request *req, int32_t i)
{
    thread_assert(&NET);
    const struct streams_group_describe_request *in = req->in;
    struct streams_group_describe_group *out =
        &((struct streams_group_describe_response *)req->out)->groups[i];
    out->group_id = in->group_ids[i];
    out->error_code = (int16_t)check(req, out->group_id);
    if (out->error_code == ERR_NONE)
        groups_streams_describe(req->node->groups, &req->arena, out);
    if (out->topology != nullptr && !may_see(req, out->topology)) {
        streams_group_describe_group_init(out);
        out->group_id = in->group_ids[i];
        out->error_code = ERR_TOPIC_AUTHORIZATION_FAILED;
        out->error_message = SLICE("The group has topics that the client may not describe");
    }
    if (out->error_code == ERR_NONE && in->include_authorized_operations)
        out->authorized_operations = access_operations(req, ACL_GROUP, out->group_id);
    if (out->error_code == ERR_NONE && in->include_topology_description)
        out->topology_description_status = DESCRIPTION_NOT_STORED;
}

HANDLER(streams_group_describe)
{
    thread_assert(&NET);
    out->groups = streams_group_describe_group_array(&req->arena, in->group_ids_count);
    out->groups_count = in->group_ids_count;
    request_reply_each(req, in->group_ids_count, one);
}

/* Members send a description of their topology only if the broker asks for it. Apache Kafka asks
 * when it has a plugin that stores descriptions. Millrace never does. */
HANDLER(streams_group_topology_description_update)
{
    thread_assert(&NET);
    out->error_code = ERR_UNSUPPORTED_VERSION;
    if (streams_enabled(req->image))
        out->error_message = SLICE("Millrace does not store descriptions of topologies.");
    request_reply(req);
}
