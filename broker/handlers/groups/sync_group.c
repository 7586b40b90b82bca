/* SyncGroup of the classic protocol. */
#include "broker/core/coordinators/groups.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"

constexpr int VERSION_PROTOCOL = 5; /* from this version on a member must name the protocol */

static void synced(struct request *req, const struct group_reply *reply)
{
    thread_assert(&NET);
    struct sync_group_response *out = req->out;
    out->error_code = (int16_t)reply->err;
    out->protocol_type = reply->protocol_type;
    out->protocol_name = reply->protocol_name;
    out->assignment = reply->assignment;
    request_reply(req);
}

HANDLER(sync_group)
{
    thread_assert(&NET);
    enum error_code err = access_check(req, ACL_GROUP, in->group_id, ACL_READ);
    if (err == ERR_NONE && req->header.api_version >= VERSION_PROTOCOL &&
        (slice_is_null(in->protocol_type) || slice_is_null(in->protocol_name)))
        err = ERR_INCONSISTENT_GROUP_PROTOCOL;
    if (err != ERR_NONE) {
        synced(req, &(struct group_reply){.err = err, .assignment = SLICE("")});
        return;
    }
    struct group_assignment *assignments =
        arena_need(&req->arena, sizeof(*assignments) * ((size_t)MAX(in->assignments_count, 0) + 1));
    for (int i = 0; i < in->assignments_count; i++)
        assignments[i] =
            (struct group_assignment){in->assignments[i].member_id, in->assignments[i].assignment};
    struct group_sync sync = {
        .member_id = in->member_id,
        .instance_id = in->group_instance_id,
        .generation = in->generation_id,
        .protocol_type = in->protocol_type,
        .protocol_name = in->protocol_name,
        .assignments = assignments,
        .assignments_count = MAX(in->assignments_count, 0),
    };
    groups_sync(req->node->groups, req, in->group_id, &sync, synced);
}
