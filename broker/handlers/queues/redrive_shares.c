/* RedriveShares: finished records become available again to one share group. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/request.h"
#include "broker/features/mirror/metadata/queue_starts.h"
#include "broker/features/queues/queues.h"
#include "broker/node.h"

constexpr int OFFSETS_MAX = 10000;

static void redriven(void *arg, enum error_code err, int32_t reopened)
{
    struct request *req = arg;
    const struct redrive_shares_request *in = req->in;
    struct redrive_shares_response *out = req->out;
    out->error_code = (int16_t)err;
    out->reopened = reopened;
    out->found = err == ERR_NONE ? in->sought_count : 0;
    request_resume(req, nullptr, nullptr);
}

HANDLER(redrive_shares)
{
    thread_assert(&NET);
    const struct image_topic *topic =
        req->image != nullptr ? image_find_topic_by_id(req->image, in->topic_id) : nullptr;
    if (access_refuses(req, ACL_GROUP, in->group_id, ACL_READ, &out->error_code) ||
        (topic != nullptr &&
         access_refuses(req, ACL_TOPIC, topic->name, ACL_READ, &out->error_code)))
        return;
    bool seeks = in->sought_count > 0;
    int32_t count = seeks ? in->sought_count : in->offsets_count;
    if (in->turn != 0) {
        out->error_code = (int16_t)queues_redrive_turn(req->node->subsystems.queues, in->group_id,
                                                       in->turn, in->ends_turn, &out->had_turn);
        request_reply(req);
        return;
    }
    if (topic == nullptr)
        out->error_code = ERR_UNKNOWN_TOPIC_ID;
    else if (image_find_partition(topic, in->partition) == nullptr)
        out->error_code = ERR_UNKNOWN_TOPIC_OR_PARTITION;
    else if (count > OFFSETS_MAX || (seeks && in->offsets_count > 0))
        out->error_code = ERR_INVALID_REQUEST;
    else if (!seeks && queue_is_copy(req->parts->services, req->image, in->group_id, topic))
        out->error_code = ERR_POLICY_VIOLATION;
    if (out->error_code != ERR_NONE) {
        request_reply(req);
        return;
    }
    request_hold(req);
    queues_redrive(req->node->subsystems.queues,
                   &(struct queues_redrive){.group = in->group_id,
                                            .topic_id = in->topic_id,
                                            .partition = in->partition,
                                            .offsets = seeks ? in->sought : in->offsets,
                                            .offsets_count = count,
                                            .only_seeks = seeks,
                                            .done = redriven,
                                            .arg = req});
}
