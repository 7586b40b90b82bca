/* DescribeGroups: the state and the members of classic groups. */
#include "broker/core/coordinators/groups.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"

constexpr int VERSION_NOT_FOUND = 6; /* an unknown group is an error (KIP-1043) */

static void describe(struct request *req, struct slice id, bool operations,
                     struct describe_groups_group *o)
{
    thread_assert(&NET);
    struct group_view view = groups_describe(req->node->groups, id, &req->arena);
    if (strcmp(view.type, "classic") != 0) {
        /* This API has only classic groups. Each other kind has an API of its own. */
        view.exists = false;
        view.state = "Dead";
        view.protocol_type = SLICE("");
    }
    o->group_id = id;
    o->error_code = (int16_t)view.err;
    o->group_state = view.err == ERR_NONE ? slice_from_text(view.state) : SLICE("");
    o->protocol_type = view.protocol_type;
    o->protocol_data = view.protocol_name;
    o->authorized_operations = operations && view.err == ERR_NONE
                                   ? access_operations(req, ACL_GROUP, id)
                                   : OPERATIONS_NOT_ASKED;
    if (view.err == ERR_NONE && !view.exists && req->header.api_version >= VERSION_NOT_FOUND) {
        o->error_code = ERR_GROUP_ID_NOT_FOUND;
        o->error_message =
            arena_printf(&req->arena, "Group " SLICE_FMT " not found.", SLICE_ARG(id));
    }
    o->members = describe_groups_member_array(&req->arena, view.members_count);
    o->members_count = view.members_count;
    for (int i = 0; i < view.members_count; i++) {
        const struct group_view_member *m = &view.members[i];
        o->members[i].member_id = m->id;
        o->members[i].group_instance_id = m->instance_id;
        o->members[i].client_id = m->client_id;
        o->members[i].client_host = m->client_host;
        o->members[i].member_metadata = m->metadata;
        o->members[i].member_assignment = m->assignment;
    }
}

static void refuse(struct slice id, enum error_code err, struct describe_groups_group *o)
{
    o->group_id = id;
    o->error_code = (int16_t)err;
    if (err == ERR_INVALID_REQUEST)
        o->error_message = SLICE(ROOM_MESSAGE);
    o->authorized_operations = OPERATIONS_NOT_ASKED;
    o->group_state = o->protocol_type = o->protocol_data = SLICE("");
}

static void one(struct request *req, int32_t i)
{
    thread_assert(&NET);
    const struct describe_groups_request *in = req->in;
    struct describe_groups_response *out = req->out;
    enum error_code err = access_check(req, ACL_GROUP, in->groups[i], ACL_DESCRIBE);
    if (err == ERR_NONE)
        err = request_room(req);
    if (err != ERR_NONE)
        refuse(in->groups[i], err, &out->groups[i]);
    else
        describe(req, in->groups[i], in->include_authorized_operations, &out->groups[i]);
}

HANDLER(describe_groups)
{
    thread_assert(&NET);
    out->groups = describe_groups_group_array(&req->arena, in->groups_count);
    out->groups_count = in->groups_count;
    request_reply_each(req, in->groups_count, one);
}
