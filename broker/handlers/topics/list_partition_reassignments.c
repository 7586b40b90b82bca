/*
 * ListPartitionReassignments: the partitions that move, with the old and the new replicas.
 *
 * A request for no topic is answered once every broker knows what this one knows. `move wait` ends
 * with one, so that the next command finds the move ended, whichever broker it asks.
 */
#include "broker/core/requests/request.h"

static void partition_fill(const struct image_topic *t, int32_t index,
                           struct list_partition_reassignments_topic_result *o)
{
    const struct image_partition *p = image_find_partition(t, index);
    if (p == nullptr || p->adding_count + p->removing_count == 0)
        return;
    struct list_partition_reassignments_partition *q = &o->partitions[o->partitions_count++];
    q->partition_index = index;
    q->replicas = p->replicas;
    q->replicas_count = p->replicas_count;
    q->adding_replicas = p->adding;
    q->adding_replicas_count = p->adding_count;
    q->removing_replicas = p->removing;
    q->removing_replicas_count = p->removing_count;
}

static struct list_partition_reassignments_topic_result *topic_begin(struct request *req,
                                                                     const struct image_topic *t,
                                                                     int32_t most)
{
    struct list_partition_reassignments_response *out = req->out;
    struct list_partition_reassignments_topic_result *o = &out->topics[out->topics_count];
    o->name = t->name;
    o->partitions = list_partition_reassignments_partition_array(&req->arena, most);
    return o;
}

static void all_fill(struct request *req)
{
    struct list_partition_reassignments_response *out = req->out;
    const struct image *img = req->image;
    out->topics = list_partition_reassignments_topic_result_array(&req->arena, img->topics_count);
    for (int32_t i = 0; i < img->topics_count; i++) {
        const struct image_topic *t = img->topics[i];
        struct list_partition_reassignments_topic_result *o =
            topic_begin(req, t, t->partitions_count);
        for (int32_t k = 0; k < t->partitions_count; k++)
            partition_fill(t, k, o);
        out->topics_count += o->partitions_count > 0;
    }
}

static void named_fill(struct request *req, const struct list_partition_reassignments_request *in)
{
    struct list_partition_reassignments_response *out = req->out;
    out->topics = list_partition_reassignments_topic_result_array(&req->arena, in->topics_count);
    for (int i = 0; i < in->topics_count; i++) {
        const struct list_partition_reassignments_topic *wanted = &in->topics[i];
        out->error_code = (int16_t)request_room(req);
        if (out->error_code != ERR_NONE) {
            out->topics_count = 0;
            return;
        }
        const struct image_topic *t = image_find_topic(req->image, wanted->name);
        if (t == nullptr)
            continue;
        struct list_partition_reassignments_topic_result *o =
            topic_begin(req, t, wanted->partition_indexes_count);
        for (int k = 0; k < wanted->partition_indexes_count; k++)
            partition_fill(t, wanted->partition_indexes[k], o);
        out->topics_count += o->partitions_count > 0;
    }
}

HANDLER(list_partition_reassignments)
{
    thread_assert(&NET);
    if (req->image == nullptr)
        out->error_code = ERR_NOT_CONTROLLER;
    else if (in->topics_count < 0)
        all_fill(req);
    else
        named_fill(req, in);
    if (req->image != nullptr && in->topics_count == 0)
        request_when_everywhere(req, request_reply);
    else
        request_reply(req);
}
