/* RedriveShares: finished records become available again to one share group. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/request.h"
#include "broker/features/queues/queues.h"
#include "broker/node.h"

#define OFFSETS_MAX 10000

static void redriven(void *arg, enum error_code err, int32_t reopened)
{
    struct request *req = arg;
    struct redrive_shares_response *out = req->out;
    out->error_code = (int16_t)err;
    out->reopened = reopened;
    request_resume(req, NULL, NULL);
}

HANDLER(redrive_shares)
{
    thread_assert(&NET);
    const struct image_topic *topic =
        req->image != NULL ? image_find_topic_by_id(req->image, in->topic_id) : NULL;
    if (access_refuses(req, ACL_GROUP, in->group_id, ACL_READ, &out->error_code) ||
        (topic != NULL && access_refuses(req, ACL_TOPIC, topic->name, ACL_READ, &out->error_code)))
        return;
    if (topic == NULL)
        out->error_code = ERR_UNKNOWN_TOPIC_ID;
    else if (image_find_partition(topic, in->partition) == NULL)
        out->error_code = ERR_UNKNOWN_TOPIC_OR_PARTITION;
    else if (in->offsets_count > OFFSETS_MAX)
        out->error_code = ERR_INVALID_REQUEST;
    if (out->error_code != ERR_NONE) {
        request_reply(req);
        return;
    }
    request_hold(req);
    queues_redrive(req->node->subsystems.queues,
                   &(struct queues_redrive){.group = in->group_id,
                                            .topic_id = in->topic_id,
                                            .partition = in->partition,
                                            .offsets = in->offsets,
                                            .offsets_count = in->offsets_count,
                                            .done = redriven,
                                            .arg = req});
}
