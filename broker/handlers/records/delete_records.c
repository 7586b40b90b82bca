/* DeleteRecords deletes all records below an offset. The answer waits until every in-sync replica
 * has done so. A backup that purges have overtaken can make them wait for a moment. */
#include "broker/core/config/topic_settings.h"
#include "broker/core/requests/access.h"
#include "broker/core/requests/request.h"
#include "broker/features/tier/tiers.h"
#include "broker/node.h"
#include "coord/image/image_mirrors.h"
#include "coord/image/topic_rules.h"
#include "proto/base/clock.h"

constexpr int TIMEOUT_MS_MIN =
    1000; /* for the disk: clients that do not wait for replicas send 0 */
constexpr int BACKUP_WAIT_MS_MAX = 10000; /* a third of a client's usual request.timeout.ms */
constexpr int BACKUP_LOOK_MS = 20;

static enum error_code check_topic(struct request *req, const struct image_topic *topic)
{
    struct config_node node = topic_config_node(&req->node->config);
    if (topic == nullptr)
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    enum error_code err = topic_allows(topic_kind_of(topic), TOPIC_DELETE_RECORDS, nullptr);
    if (err != ERR_NONE)
        return err;
    /* Deleting is allowed for a topic with an empty cleanup.policy. */
    if (topic_config_list_has(req->image, topic, "cleanup.policy", "compact", &node) &&
        !topic_config_list_has(req->image, topic, "cleanup.policy", "delete", &node))
        return ERR_POLICY_VIOLATION;
    return ERR_NONE;
}

static enum error_code delete_below(struct request *req, const struct image_topic *topic,
                                    const struct delete_records_partition *in,
                                    struct delete_records_partition_result *o)
{
    thread_assert(&NET);
    struct replica *r;
    enum error_code err = check_topic(req, topic);
    /* Kafka Streams deletes what it has read. The way back to a mirror's source needs it. */
    int64_t held =
        err == ERR_NONE ? topic_mirror_partition(topic, in->partition_index).held_offset : -1;
    if (held >= 0 && (in->offset == -1 || in->offset > held))
        err = ERR_POLICY_VIOLATION;
    if (err == ERR_NONE)
        err = request_partition(req, topic, in->partition_index, &r);
    if (err != ERR_NONE)
        return err;
    int64_t log_start;
    err = replica_delete_records(req->node->replicas, r, in->offset, &log_start);
    if (err == ERR_NONE) {
        int64_t wanted = in->offset == -1 ? log_start : in->offset;
        o->low_watermark = log_start;
        tiers_raise_start(req->node->quorum, r, wanted,
                          config_number(&req->node->config, CONFIG_REQUEST_TIMEOUT_MS));
        request_await_low_watermark(req, r, wanted, &o->error_code);
    }
    replica_unref(r);
    return err;
}

static void finish(struct request *req)
{
    thread_assert(&NET);
    struct delete_records_response *out = req->out;
    for (int i = 0; i < out->topics_count; i++)
        for (int k = 0; k < out->topics[i].partitions_count; k++)
            if (out->topics[i].partitions[k].error_code != ERR_NONE)
                out->topics[i].partitions[k].low_watermark = -1;
    request_reply(req);
}

void handle_delete_records(struct request *req);

/* The topic may have been replaced meanwhile, or have become a mirror's. */
static void run_again(struct request *req)
{
    image_unref(req->image);
    req->image = quorum_image(req->node->quorum);
    handle_delete_records(req);
}

/* The offset -1 means the end. After a wait it would also take what was written meanwhile. */
static bool may_wait(const struct delete_records_request *in)
{
    FOR_EACH (topic, in->topics, in->topics_count)
        FOR_EACH (p, topic->partitions, topic->partitions_count)
            if (p->offset == -1)
                return false;
    return true;
}

HANDLER(delete_records)
{
    thread_assert(&NET);
    int64_t waited_ms = (clock_monotonic_us() - req->start_us) / 1000;
    if (clock_monotonic_ms() < atomic_load(&req->node->purges_wait_until_ms) &&
        waited_ms < MIN(in->timeout_ms / 2, BACKUP_WAIT_MS_MAX) && may_wait(in)) {
        request_when_any(req, BACKUP_LOOK_MS, run_again);
        return;
    }
    out->topics = delete_records_topic_result_array(&req->arena, in->topics_count);
    out->topics_count = in->topics_count;
    for (int i = 0; i < in->topics_count; i++) {
        const struct delete_records_topic *t = &in->topics[i];
        const struct image_topic *topic =
            req->image ? image_find_topic(req->image, t->name) : nullptr;
        struct delete_records_topic_result *o = &out->topics[i];
        enum error_code refusal = access_check(req, ACL_TOPIC, t->name, ACL_DELETE);
        o->name = t->name;
        o->partitions = delete_records_partition_result_array(&req->arena, t->partitions_count);
        o->partitions_count = t->partitions_count;
        for (int k = 0; k < t->partitions_count; k++) {
            struct delete_records_partition_result *p = &o->partitions[k];
            p->partition_index = t->partitions[k].partition_index;
            enum error_code err = refusal;
            if (err == ERR_NONE)
                err = delete_below(req, topic, &t->partitions[k], p);
            if (err != ERR_NONE)
                p->error_code = (int16_t)err;
        }
    }
    request_when_all(req, MAX(in->timeout_ms, TIMEOUT_MS_MIN), finish);
}
