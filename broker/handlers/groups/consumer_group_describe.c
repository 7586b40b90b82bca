/* ConsumerGroupDescribe (KIP-848): groups of the consumer protocol, with their members. */
#include "broker/core/config/features.h"
#include "broker/core/coordinators/groups.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"

constexpr int MEMBER_CLASSIC = 0;
constexpr int MEMBER_CONSUMER = 1;

/* Fills in the partitions by topic. Deleted topics are left out, because they have no name. */
static void fill_assignment(struct request *req, const struct partition_set *set,
                            struct consumer_group_describe_assignment *out)
{
    out->topic_partitions =
        consumer_group_describe_topic_partitions_array(&req->arena, (int32_t)set->count);
    for (size_t i = 0, end; i < set->count; i = end) {
        const struct image_topic *topic = image_find_topic_by_id(req->image, set->items[i].topic);
        end = partition_set_topic_end(set, i);
        if (topic == nullptr)
            continue;
        struct consumer_group_describe_topic_partitions *o =
            &out->topic_partitions[out->topic_partitions_count++];
        o->topic_id = topic->id;
        o->topic_name = topic->name;
        o->partitions = arena_need(&req->arena, (end - i) * sizeof(*o->partitions));
        for (size_t k = i; k < end; k++)
            o->partitions[o->partitions_count++] = set->items[k].index;
    }
}

/* Topics that the client may not describe are left out. */
static void fill_names(struct request *req, const struct consumer_view_member *m,
                       struct consumer_group_describe_member *out)
{
    thread_assert(&NET);
    out->subscribed_topic_names = m->topics;
    FOR_EACH (name, m->topics, m->topics_count)
        if (access_shows(req, ACL_TOPIC, *name, ACL_DESCRIBE))
            out->subscribed_topic_names[out->subscribed_topic_names_count++] = *name;
}

static void fill_member(struct request *req, const struct consumer_view_member *m,
                        struct consumer_group_describe_member *out)
{
    out->member_id = m->id;
    out->instance_id = m->instance_id;
    out->rack_id = m->rack;
    out->member_epoch = m->epoch;
    out->client_id = m->client_id;
    out->client_host = m->client_host;
    fill_names(req, m, out);
    out->subscribed_topic_regex = m->regex;
    out->member_type = m->is_classic ? MEMBER_CLASSIC : MEMBER_CONSUMER;
    fill_assignment(req, &m->assigned, &out->assignment);
    fill_assignment(req, &m->target, &out->target_assignment);
}

static bool may_see(struct request *req, const struct consumer_group_describe_assignment *a)
{
    thread_assert(&NET);
    FOR_EACH (t, a->topic_partitions, a->topic_partitions_count)
        if (!access_allowed(req, ACL_TOPIC, t->topic_name, ACL_DESCRIBE))
            return false;
    return true;
}

/* If the client may not describe a topic of the group, it does not see the members. */
static void hide_members(struct request *req, struct consumer_group_describe_group *out)
{
    thread_assert(&NET);
    for (int32_t i = 0; i < out->members_count; i++)
        if (!may_see(req, &out->members[i].assignment) ||
            !may_see(req, &out->members[i].target_assignment)) {
            out->error_code = ERR_TOPIC_AUTHORIZATION_FAILED;
            out->error_message = SLICE("The group has topics that the client may not describe");
            out->members_count = 0;
        }
}

static void describe(struct request *req, struct slice id, bool operations,
                     struct consumer_group_describe_group *out)
{
    thread_assert(&NET);
    struct consumer_view view = groups_describe_consumer(req->node->groups, id, &req->arena);
    out->group_id = id;
    out->error_code = (int16_t)view.err;
    out->authorized_operations = operations && view.err == ERR_NONE
                                     ? access_operations(req, ACL_GROUP, id)
                                     : OPERATIONS_NOT_ASKED;
    out->group_state = slice_from_text(view.state);
    out->assignor_name = view.assignor;
    out->group_epoch = view.epoch;
    out->assignment_epoch = view.assignment_epoch;
    if (view.err == ERR_GROUP_ID_NOT_FOUND)
        out->error_message =
            arena_printf(&req->arena, "Group " SLICE_FMT " not found.", SLICE_ARG(id));
    out->members = consumer_group_describe_member_array(&req->arena, view.members_count);
    out->members_count = view.members_count;
    for (int32_t i = 0; i < view.members_count; i++)
        fill_member(req, &view.members[i], &out->members[i]);
    hide_members(req, out);
}

static void refuse(struct slice id, enum error_code err, struct consumer_group_describe_group *out)
{
    out->group_id = id;
    out->error_code = (int16_t)err;
    out->authorized_operations = OPERATIONS_NOT_ASKED;
    out->group_state = out->assignor_name = SLICE("");
}

static void one(struct request *req, int32_t i)
{
    thread_assert(&NET);
    const struct consumer_group_describe_request *in = req->in;
    struct consumer_group_describe_response *out = req->out;
    bool off = feature_level(req->image, feature_find(SLICE("group.version"))) < 1;
    enum error_code err = off ? ERR_UNSUPPORTED_VERSION
                              : access_check(req, ACL_GROUP, in->group_ids[i], ACL_DESCRIBE);
    if (err == ERR_NONE)
        err = request_room(req);
    if (err != ERR_NONE)
        refuse(in->group_ids[i], err, &out->groups[i]);
    else if (in->group_ids[i].size == 0)
        refuse(in->group_ids[i], ERR_INVALID_GROUP_ID, &out->groups[i]);
    else
        describe(req, in->group_ids[i], in->include_authorized_operations, &out->groups[i]);
}

HANDLER(consumer_group_describe)
{
    thread_assert(&NET);
    out->groups = consumer_group_describe_group_array(&req->arena, in->group_ids_count);
    out->groups_count = in->group_ids_count;
    request_reply_each(req, in->group_ids_count, one);
}
