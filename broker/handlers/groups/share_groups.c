/* Share groups (KIP-932) are disabled: share.version is 0. The answers are those of an Apache Kafka
 * cluster with that level. */
#include "broker/requests/request.h"

HANDLER(describe_share_group_offsets)
{
    thread_assert(&NET);
    out->groups = describe_share_group_offsets_group_result_array(&req->arena, in->groups_count);
    out->groups_count = in->groups_count;
    for (int i = 0; i < in->groups_count; i++) {
        out->groups[i].group_id = in->groups[i].group_id;
        out->groups[i].error_code = ERR_UNSUPPORTED_VERSION;
    }
    request_reply(req);
}
