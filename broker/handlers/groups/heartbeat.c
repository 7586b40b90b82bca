/* Heartbeat of the classic protocol. */
#include "broker/core/coordinators/groups.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"

HANDLER(heartbeat)
{
    thread_assert(&NET);
    if (access_refuses(req, ACL_GROUP, in->group_id, ACL_READ, &out->error_code))
        return;
    out->error_code = (int16_t)groups_heartbeat(req->node->groups, in->group_id, in->member_id,
                                                in->group_instance_id, in->generation_id);
    request_reply(req);
}
