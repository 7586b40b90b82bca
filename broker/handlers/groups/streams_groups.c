/* Streams groups (KIP-1071) are disabled: streams.version is 0. The answers are those of an Apache
 * Kafka cluster with that level. Kafka Streams then uses the classic protocol. */
#include "broker/requests/request.h"

HANDLER(streams_group_heartbeat)
{
    thread_assert(&NET);
    out->error_code = ERR_UNSUPPORTED_VERSION;
    out->status_count = 0; /* the default is null, which Apache Kafka does not send */
    request_reply(req);
}

HANDLER(streams_group_describe)
{
    thread_assert(&NET);
    out->groups = streams_group_describe_group_array(&req->arena, in->group_ids_count);
    out->groups_count = in->group_ids_count;
    for (int i = 0; i < in->group_ids_count; i++) {
        out->groups[i].group_id = in->group_ids[i];
        out->groups[i].error_code = ERR_UNSUPPORTED_VERSION;
    }
    request_reply(req);
}

HANDLER(streams_group_topology_description_update)
{
    thread_assert(&NET);
    out->error_code = ERR_UNSUPPORTED_VERSION;
    request_reply(req);
}
