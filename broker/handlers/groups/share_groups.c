/* Share groups (KIP-932) are disabled: share.version is 0. The answers are those of an Apache Kafka
 * cluster with that level. */
#include "broker/requests/request.h"

#define UNSUPPORTED SLICE("The version of API is not supported.")

HANDLER(share_group_heartbeat)
{
    thread_assert(&NET);
    out->error_code = ERR_UNSUPPORTED_VERSION;
    out->member_id = SLICE_NULL;
    request_reply(req);
}

HANDLER(share_group_describe)
{
    thread_assert(&NET);
    out->groups = share_group_describe_group_array(&req->arena, in->group_ids_count);
    out->groups_count = in->group_ids_count;
    for (int i = 0; i < in->group_ids_count; i++) {
        out->groups[i].group_id = in->group_ids[i];
        out->groups[i].error_code = ERR_UNSUPPORTED_VERSION;
    }
    request_reply(req);
}

HANDLER(share_fetch)
{
    thread_assert(&NET);
    out->error_code = ERR_UNSUPPORTED_VERSION;
    request_reply(req);
}

HANDLER(share_acknowledge)
{
    thread_assert(&NET);
    out->error_code = ERR_UNSUPPORTED_VERSION;
    request_reply(req);
}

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

HANDLER(alter_share_group_offsets)
{
    thread_assert(&NET);
    out->error_code = ERR_UNSUPPORTED_VERSION;
    out->error_message = UNSUPPORTED;
    request_reply(req);
}

HANDLER(delete_share_group_offsets)
{
    thread_assert(&NET);
    out->error_code = ERR_UNSUPPORTED_VERSION;
    out->error_message = UNSUPPORTED;
    request_reply(req);
}
