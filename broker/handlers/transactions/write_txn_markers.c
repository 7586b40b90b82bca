/* WriteTxnMarkers: a coordinator ends a producer's transaction in partitions that this node leads.
 * Kafka's transaction tool uses it, too, to abort a hanging transaction. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/request.h"
#include "broker/node.h"
#include "proto/base/map.h"
#include "proto/records.h"
#include "replication/log/log_txn.h"
#include "replication/replicas/reads/reads.h"

constexpr int COMMIT_WAIT_MS = 5000; /* after this time the coordinator asks again */

struct marker_check {
    struct batch_header header;
    int32_t coordinator_epoch;
    bool strict;
    bool is_closed; /* the topic takes no records of producers */
    bool is_needless;
};

static enum error_code check(void *arg, struct partition *p)
{
    struct marker_check *c = arg;
    if (partition_role(p) != PARTITION_LEADER)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    /* `millrace topic restore` may be filling it, and a marker would take a record's offset. */
    c->is_needless = c->is_closed && !log_knows_producer(partition_log(p), c->header.producer_id);
    if (c->is_needless)
        return ERR_POLICY_VIOLATION;
    return log_check_marker(partition_log(p), &c->header, c->coordinator_epoch, c->strict);
}

static enum error_code write_marker(struct request *req, struct replica *r,
                                    const struct write_txn_markers_marker *in, int16_t *error_code)
{
    thread_assert(&NET);
    struct control_record marker = {
        .type = in->transaction_result ? CONTROL_COMMIT : CONTROL_ABORT,
        .coordinator_epoch = in->coordinator_epoch,
    };
    struct validate_rules rules;
    replica_rules(r, &rules);
    struct marker_check c = {.coordinator_epoch = in->coordinator_epoch,
                             .strict = in->transaction_version >= 2,
                             .is_closed = rules.message_bytes_max == 0};
    struct partition_append_result result;
    struct buffer batch = {0};
    batch_build_named_control(&batch, in->producer_id, in->producer_epoch, &marker,
                              self_wall_ms(&req->node->self), in->txn_start_ms);
    CHECK(batch_header_decode(buffer_slice(&batch), &c.header) == 0);
    enum error_code err =
        replica_append_checked(r, batch.data, batch.size, &c.header, -1, check, &c, &result);
    if (err == ERR_NONE)
        request_await_watermark(req, r, &result, error_code);
    buffer_deinit(&batch);
    return c.is_needless ? ERR_NONE : err;
}

static enum error_code write_to(struct request *req, struct slice topic_name, int32_t index,
                                const struct write_txn_markers_marker *in, int16_t *error_code)
{
    thread_assert(&NET);
    struct replica *r;
    const struct image_topic *topic = image_find_topic(req->image, topic_name);
    enum error_code err = request_partition(req, topic, index, &r);
    if (err != ERR_NONE)
        return err;
    if (in->producer_id < 0 || in->producer_epoch < 0)
        err = ERR_INVALID_REQUEST;
    else
        err = write_marker(req, r, in, error_code);
    replica_unref(r);
    return err;
}

/* A partition that the list names again gets no second marker and no second answer, as in Kafka. */
static void topic_write(struct request *req, const struct write_txn_markers_marker *in,
                        const struct write_txn_markers_topic *t, enum error_code refusal,
                        struct write_txn_markers_topic_result *out)
{
    thread_assert(&NET);
    struct map named = {0};
    out->name = t->name;
    out->partitions = write_txn_markers_partition_array(&req->arena, t->partition_indexes_count);
    FOR_EACH (index, t->partition_indexes, t->partition_indexes_count) {
        if (map_put(&named, MAP_KEY(*index), out) != nullptr)
            continue;
        struct write_txn_markers_partition *o = &out->partitions[out->partitions_count++];
        o->partition_index = *index;
        enum error_code err = refusal;
        if (err == ERR_NONE)
            err = write_to(req, t->name, *index, in, &o->error_code);
        if (err != ERR_NONE)
            o->error_code = (int16_t)err;
    }
    map_deinit(&named);
}

static void marker_write(struct request *req, const struct write_txn_markers_marker *in,
                         enum error_code refusal, struct write_txn_markers_marker_result *out)
{
    thread_assert(&NET);
    out->producer_id = in->producer_id;
    out->topics = write_txn_markers_topic_result_array(&req->arena, in->topics_count);
    out->topics_count = in->topics_count;
    for (int i = 0; i < in->topics_count; i++)
        topic_write(req, in, &in->topics[i], refusal, &out->topics[i]);
}

static bool role_is_coming(const struct request *req, const struct write_txn_markers_marker *in)
{
    for (int i = 0; i < in->topics_count; i++) {
        const struct image_topic *topic = image_find_topic(req->image, in->topics[i].name);
        for (int k = 0; k < in->topics[i].partition_indexes_count; k++)
            if (request_role_is_coming(req, topic, in->topics[i].partition_indexes[k]))
                return true;
    }
    return false;
}

HANDLER(write_txn_markers)
{
    thread_assert(&NET);
    if (req->image == nullptr) {
        request_refuse(req, "no cluster is formed yet");
        return;
    }
    for (int i = 0; i < in->markers_count; i++)
        if (role_is_coming(req, &in->markers[i])) {
            request_when_roles(req, handle_write_txn_markers);
            return;
        }
    enum error_code refusal = ERR_NONE;
    if (!access_shows(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_CLUSTER_ACTION))
        refusal = access_check(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_ALTER);
    out->markers = write_txn_markers_marker_result_array(&req->arena, in->markers_count);
    out->markers_count = in->markers_count;
    for (int i = 0; i < in->markers_count; i++)
        marker_write(req, &in->markers[i], refusal, &out->markers[i]);
    request_when_all(req, COMMIT_WAIT_MS, request_reply);
}
