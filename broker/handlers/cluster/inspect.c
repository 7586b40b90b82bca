/* InspectBroker and SearchRecords: a console asks for this broker's figures, or for records. */
#include "broker/core/requests/access.h"
#include "broker/node.h"
#include "broker/observe/inspect/inspector.h"

HANDLER(inspect_broker)
{
    thread_assert(&NET);
    inspector_figures(req->node->inspector, req);
}

HANDLER(search_records)
{
    thread_assert(&NET);
    const struct image_topic *topic =
        req->image != nullptr ? image_find_topic_by_id(req->image, in->topic_id) : nullptr;
    enum error_code err = topic != nullptr ? access_check(req, ACL_TOPIC, topic->name, ACL_READ)
                                           : ERR_UNKNOWN_TOPIC_ID;
    if (err == ERR_NONE && self_reading(&req->node->self) != READING_ALL)
        err = ERR_NOT_LEADER_OR_FOLLOWER;
    out->error_code = (int16_t)err;
    if (err == ERR_NONE)
        inspector_search(req->node->inspector, req);
    else
        request_reply(req);
}
