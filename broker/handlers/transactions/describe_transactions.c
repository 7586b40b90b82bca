/* DescribeTransactions (KIP-664): the state of transactional ids that this node coordinates. */
#include "broker/core/coordinators/txns.h"
#include "broker/core/requests/access.h"
#include "broker/node.h"
#include "coord/metadata/txn.h"

/* The transaction's partitions are sorted by topic. Topics that the client may not describe are
 * left out. */
static void topics_fill(struct request *req, const struct txn *t,
                        struct describe_transactions_transaction_state *o)
{
    thread_assert(&NET);
    size_t count = t->partitions.count;
    o->topics = arena_need(&req->arena, (count + 1) * sizeof(*o->topics));
    int32_t *indexes = arena_need(&req->arena, (count + 1) * sizeof(*indexes));
    for (size_t i = 0; i < count;) {
        struct uuid id = t->partitions.items[i].topic_id;
        const struct image_topic *topic = image_find_topic_by_id(req->image, id);
        struct describe_transactions_topic *topic_out = &o->topics[o->topics_count];
        topic_out->topic = topic ? topic->name : SLICE("");
        topic_out->partitions = &indexes[i];
        topic_out->partitions_count = 0;
        for (; i < count && uuid_equal(t->partitions.items[i].topic_id, id); i++)
            topic_out->partitions[topic_out->partitions_count++] = t->partitions.items[i].partition;
        o->topics_count +=
            topic != nullptr && access_shows(req, ACL_TOPIC, topic->name, ACL_DESCRIBE);
    }
}

static enum error_code describe(struct request *req, struct slice id,
                                struct describe_transactions_transaction_state *o)
{
    thread_assert(&NET);
    struct slice value;
    struct txn *t;
    enum error_code err = access_check(req, ACL_TRANSACTIONAL_ID, id, ACL_DESCRIBE);
    if (err == ERR_NONE)
        err = txns_check(req->node->txns, req, id);
    if (err != ERR_NONE)
        return err;
    if (quorum_read_txn(req->node->quorum, id, &req->arena, &value) < 0)
        return ERR_COORDINATOR_NOT_AVAILABLE;
    if (slice_is_null(value) || txn_decode(id, value, &t) != 0)
        return ERR_TRANSACTIONAL_ID_NOT_FOUND;
    o->transaction_state = slice_from_text(txn_state_name(t->state));
    o->transaction_timeout_ms = t->timeout_ms;
    o->transaction_start_time_ms = t->start_ms;
    o->producer_id = t->producer_id;
    o->producer_epoch = t->epoch;
    topics_fill(req, t, o);
    txn_free(t);
    return ERR_NONE;
}

static void one(struct request *req, int32_t i)
{
    thread_assert(&NET);
    const struct describe_transactions_request *in = req->in;
    struct describe_transactions_response *out = req->out;
    struct describe_transactions_transaction_state *o = &out->transaction_states[i];
    o->transactional_id = in->transactional_ids[i];
    o->transaction_state = SLICE("");
    enum error_code err = request_room(req);
    if (err == ERR_NONE)
        err = describe(req, in->transactional_ids[i], o);
    o->error_code = (int16_t)err;
}

HANDLER(describe_transactions)
{
    thread_assert(&NET);
    out->transaction_states =
        describe_transactions_transaction_state_array(&req->arena, in->transactional_ids_count);
    out->transaction_states_count = in->transactional_ids_count;
    request_reply_each(req, in->transactional_ids_count, one);
}
