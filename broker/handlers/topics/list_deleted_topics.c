/* ListDeletedTopics, and DeletedReplicas, which it sends to the other brokers. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/scans.h"
#include "broker/features/undelete/census.h"
#include "broker/features/undelete/purger.h"
#include "broker/node.h"
#include "proto/base/order.h"

static void replicas_fill(struct request *req)
{
    census_answer(req, req->in, req->out);
}

HANDLER(deleted_replicas)
{
    thread_assert(&NET);
    scans_reply(purger_queue(req->node->subsystems.undelete), req, replicas_fill);
}

ORDER_FUNCTION(newest_first, struct counted_topic,
               ORDER(y->row->deleted_index, x->row->deleted_index),
               ORDER(x->row->name, y->row->name))

static void counted(struct request *req, struct counted_topic *topics, int count)
{
    thread_assert(&NET);
    struct list_deleted_topics_response *out = req->out;
    qsort(topics, (size_t)count, sizeof(*topics), newest_first);
    out->topics = list_deleted_topics_topic_array(&req->arena, count);
    FOR_EACH (t, topics, count) {
        struct list_deleted_topics_topic *o = &out->topics[out->topics_count++];
        *o = (struct list_deleted_topics_topic){.name = t->row->name,
                                                .topic_id = t->row->id,
                                                .partitions = t->topic->partitions_count,
                                                .deleted_ms = t->row->deleted_ms,
                                                .until_ms = t->row->until_ms,
                                                .problem = t->problem};
        FOR_EACH (bytes, t->bytes, o->partitions)
            o->bytes += *bytes;
    }
    request_reply(req);
}

HANDLER(list_deleted_topics)
{
    thread_assert(&NET);
    int all = 0, count = 0;
    const struct deleted_topic *rows =
        req->image ? image_deleted_topics(req->image, &all) : nullptr;
    struct counted_topic *topics = arena_need(&req->arena, (size_t)all * sizeof(*topics));
    FOR_EACH (row, rows, all)
        if ((in->text.size == 0 ||
             memmem(row->name.data, row->name.size, in->text.data, in->text.size)) &&
            access_shows(req, ACL_TOPIC, row->name, ACL_DESCRIBE))
            topics[count++].row = row;
    out->error_code = req->image != nullptr ? ERR_NONE : ERR_BROKER_NOT_AVAILABLE;
    if (count > 0)
        census_take(req, topics, count, counted);
    else
        request_reply(req);
}
