/* DescribeProducers (KIP-664): the producers that write to a partition, and its open
 * transactions. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/request.h"
#include "coord/image/topic_name.h"
#include "proto/base/vec.h"
#include "replication/replicas/reads/reads.h"

struct producers_list {
    VEC(struct describe_producers_active_producer) list;
};

static void producer_add(void *arg, const struct log_producer *p)
{
    struct producers_list *out = arg;
    struct describe_producers_active_producer one;
    describe_producers_active_producer_init(&one);
    one.producer_id = p->id;
    one.producer_epoch = p->epoch;
    one.last_sequence = p->last_sequence;
    one.last_timestamp = p->last_timestamp;
    one.coordinator_epoch = p->coordinator_epoch;
    one.current_txn_start_offset = p->txn_first_offset;
    vec_push(&out->list, one);
}

static enum error_code describe(struct request *req, const struct image_topic *topic,
                                struct describe_producers_partition *o)
{
    struct replica *r;
    enum error_code err = request_partition(req, topic, o->partition_index, &r);
    if (err != ERR_NONE)
        return err;
    struct producers_list found = {0};
    err = replica_each_producer(r, producer_add, &found); /* followers also answer */
    replica_unref(r);
    size_t size = found.list.count * sizeof(*found.list.items);
    if (size > 0)
        o->active_producers = memcpy(arena_need(&req->arena, size), found.list.items, size);
    o->active_producers_count = (int32_t)found.list.count;
    vec_deinit(&found.list);
    return err;
}

HANDLER(describe_producers)
{
    thread_assert(&NET);
    out->topics = describe_producers_topic_result_array(&req->arena, in->topics_count);
    out->topics_count = in->topics_count;
    for (int i = 0; i < in->topics_count; i++) {
        const struct describe_producers_topic *t = &in->topics[i];
        const struct image_topic *topic =
            req->image ? image_find_topic(req->image, t->name) : nullptr;
        struct describe_producers_topic_result *o = &out->topics[i];
        enum error_code topic_err = access_check(req, ACL_TOPIC, t->name, ACL_READ);
        if (topic_err == ERR_NONE && !topic_name_valid(t->name))
            topic_err = ERR_INVALID_TOPIC_EXCEPTION;
        o->name = t->name;
        o->partitions = describe_producers_partition_array(&req->arena, t->partition_indexes_count);
        o->partitions_count = t->partition_indexes_count;
        for (int k = 0; k < t->partition_indexes_count; k++) {
            enum error_code err = topic_err != ERR_NONE ? topic_err : request_room(req);
            o->partitions[k].partition_index = t->partition_indexes[k];
            if (err == ERR_NONE)
                err = describe(req, topic, &o->partitions[k]);
            o->partitions[k].error_code = (int16_t)err;
        }
    }
    request_reply(req);
}
