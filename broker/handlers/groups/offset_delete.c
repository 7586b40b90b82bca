/* OffsetDelete (KIP-496) deletes offsets of topics to which no member of the group is
 * subscribed. */
#include "broker/core/coordinators/groups.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"

struct deleting {
    int16_t *errors;   /* the result for each existing partition, in the order of the request */
    int16_t **results; /* where the results are written in the answer */
    int count;
};

static void deleted(struct request *req, void *arg, enum error_code err, struct slice value)
{
    struct offset_delete_response *out = req->out;
    const struct deleting *all = req->state;
    (void)arg, (void)value;
    thread_assert(&NET);
    if (err == ERR_REQUEST_TIMED_OUT)
        err = ERR_COORDINATOR_NOT_AVAILABLE;
    out->error_code = (int16_t)err;
    if (err != ERR_NONE)
        out->topics_count = 0;
    for (int i = 0; i < all->count; i++)
        *all->results[i] = all->errors[i];
    request_reply(req);
}

static void add_topic(struct request *req, const struct offset_delete_topic *t,
                      struct offset_delete_topic_result *o, struct delete_offsets *c)
{
    thread_assert(&NET);
    struct deleting *all = req->state;
    const struct image_topic *topic = req->image ? image_find_topic(req->image, t->name) : nullptr;
    enum error_code err = access_check(req, ACL_TOPIC, t->name, ACL_READ);
    if (err == ERR_NONE && topic == nullptr)
        err = ERR_UNKNOWN_TOPIC_OR_PARTITION;
    o->name = t->name;
    o->partitions = offset_delete_partition_result_array(&req->arena, t->partitions_count);
    o->partitions_count = t->partitions_count;
    for (int i = 0; i < t->partitions_count; i++) {
        int32_t index = t->partitions[i].partition_index;
        o->partitions[i].partition_index = index;
        if (err != ERR_NONE || image_find_partition(topic, index) == nullptr) {
            o->partitions[i].error_code =
                (int16_t)(err != ERR_NONE ? err : ERR_UNKNOWN_TOPIC_OR_PARTITION);
            continue;
        }
        all->results[all->count++] = &o->partitions[i].error_code;
        c->partitions[c->partitions_count++] = (struct command_partition){t->name, index};
    }
}

HANDLER(offset_delete)
{
    thread_assert(&NET);
    if (access_refuses(req, ACL_GROUP, in->group_id, ACL_DELETE, &out->error_code))
        return;
    struct deleting *all = arena_need(&req->arena, sizeof(*all));
    struct delete_offsets c = {.group = in->group_id};
    size_t count = 1;
    FOR_EACH (t, in->topics, in->topics_count)
        count += (size_t)MAX(t->partitions_count, 0);
    req->state = all;
    all->results = arena_need(&req->arena, count * sizeof(int16_t *));
    all->errors = arena_need(&req->arena, count * sizeof(int16_t));
    c.partitions = arena_need(&req->arena, count * sizeof(*c.partitions));
    out->topics = offset_delete_topic_result_array(&req->arena, in->topics_count);
    out->topics_count = in->topics_count;
    if (in->group_id.size == 0) {
        out->error_code = ERR_INVALID_GROUP_ID;
        out->topics_count = 0;
        request_reply(req);
        return;
    }
    for (int i = 0; i < in->topics_count; i++)
        add_topic(req, &in->topics[i], &out->topics[i], &c);
    groups_delete_offsets(req->node->groups, req, &c, all->errors, deleted);
}
