/* OffsetForLeaderEpoch: the end offset of a leader epoch, to find where logs diverge (KIP-101,
 * 320). */
#include "broker/core/requests/access.h"
#include "broker/core/requests/request.h"
#include "replication/replicas/reads/reads.h"

static enum error_code look_up(struct request *req, const struct image_topic *topic,
                               const struct offset_for_leader_epoch_partition *p,
                               struct offset_for_leader_epoch_partition_result *o)
{
    struct replica *r;
    /* Under another leader an epoch may end elsewhere, and the client would truncate wrongly. */
    bool sure = self_reading(req->parts->self) == READING_ALL;
    enum error_code err = request_partition_to_read(req, topic, p->partition,
                                                    sure ? READING_ALL : READING_NOTHING, &r);
    if (err != ERR_NONE)
        return err;
    err = replica_epoch_end(r, p->current_leader_epoch, p->leader_epoch, &o->leader_epoch,
                            &o->end_offset);
    replica_unref(r);
    return err;
}

static bool role_is_coming(const struct request *req,
                           const struct offset_for_leader_epoch_request *in)
{
    for (int i = 0; req->image != nullptr && i < in->topics_count; i++) {
        const struct image_topic *topic = image_find_topic(req->image, in->topics[i].topic);
        for (int k = 0; k < in->topics[i].partitions_count; k++)
            if (request_role_is_coming(req, topic, in->topics[i].partitions[k].partition))
                return true;
    }
    return false;
}

HANDLER(offset_for_leader_epoch)
{
    thread_assert(&NET);
    if (role_is_coming(req, in)) {
        request_when_roles(req, handle_offset_for_leader_epoch);
        return;
    }
    bool all = access_shows(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_CLUSTER_ACTION);
    out->topics = offset_for_leader_epoch_topic_result_array(&req->arena, in->topics_count);
    out->topics_count = in->topics_count;
    for (int i = 0; i < in->topics_count; i++) {
        const struct offset_for_leader_epoch_topic *t = &in->topics[i];
        const struct image_topic *topic =
            req->image ? image_find_topic(req->image, t->topic) : nullptr;
        struct offset_for_leader_epoch_topic_result *o = &out->topics[i];
        enum error_code err = all ? ERR_NONE : access_check(req, ACL_TOPIC, t->topic, ACL_DESCRIBE);
        o->topic = t->topic;
        o->partitions =
            offset_for_leader_epoch_partition_result_array(&req->arena, t->partitions_count);
        o->partitions_count = t->partitions_count;
        for (int k = 0; k < t->partitions_count; k++) {
            struct offset_for_leader_epoch_partition_result *p = &o->partitions[k];
            p->partition = t->partitions[k].partition;
            p->leader_epoch = -1;
            p->end_offset = -1;
            p->error_code =
                (int16_t)(err != ERR_NONE ? err : look_up(req, topic, &t->partitions[k], p));
        }
    }
    request_reply(req);
}
