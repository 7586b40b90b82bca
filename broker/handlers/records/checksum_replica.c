/* ChecksumReplica: one step of a comparison of replicas. */
#include "broker/core/requests/access.h"
#include "broker/features/verify/checksummer.h"
#include "broker/node.h"

HANDLER(checksum_replica)
{
    thread_assert(&NET);
    const struct image_topic *topic =
        req->image != nullptr ? image_find_topic_by_id(req->image, in->topic_id) : nullptr;
    /* A checksum tells whether a guess at the records is right. */
    enum error_code err = topic != nullptr ? access_check(req, ACL_TOPIC, topic->name, ACL_READ)
                                           : ERR_UNKNOWN_TOPIC_ID;
    out->error_code = (int16_t)err;
    if (err == ERR_NONE)
        checksummer_reply(req->node->subsystems.verify, req);
    else
        request_reply(req);
}
