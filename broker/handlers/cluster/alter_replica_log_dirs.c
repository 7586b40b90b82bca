/*
 * AlterReplicaLogDirs (KIP-113) moves replicas to another log folder of this node. The answer does
 * not wait for the move. DescribeLogDirs shows the copy until it has replaced the old one.
 */
#include "broker/core/requests/access.h"
#include "broker/core/requests/request.h"
#include "broker/node.h"

static int dir_find(const struct replicas *rs, struct slice path)
{
    for (int i = 0; i < replicas_dirs_count(rs); i++)
        if (slice_equals_text(path, replicas_dir_path(rs, i)))
            return i;
    return -1;
}

static enum error_code alter(struct request *req, struct slice path, struct slice topic,
                             int32_t index)
{
    thread_assert(&NET);
    struct replicas *rs = req->node->replicas;
    enum error_code err = access_check(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_ALTER);
    if (err != ERR_NONE)
        return err;
    int dir = dir_find(rs, path);
    if (dir < 0)
        return ERR_LOG_DIR_NOT_FOUND;
    const struct image_topic *t = req->image ? image_find_topic(req->image, topic) : nullptr;
    if (t == nullptr || image_find_partition(t, index) == nullptr)
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (replicas_dir_cordoned(rs, dir))
        return ERR_INVALID_REPLICA_ASSIGNMENT;
    return replicas_move(rs, t->id, index, dir);
}

static void topic_fill(struct request *req, struct slice path,
                       const struct alter_replica_log_dirs_topic *in,
                       struct alter_replica_log_dirs_topic_result *o)
{
    o->topic_name = in->name;
    o->partitions = alter_replica_log_dirs_partition_array(&req->arena, in->partitions_count);
    o->partitions_count = in->partitions_count;
    for (int i = 0; i < in->partitions_count; i++) {
        o->partitions[i].partition_index = in->partitions[i];
        o->partitions[i].error_code = (int16_t)alter(req, path, in->name, in->partitions[i]);
    }
}

HANDLER(alter_replica_log_dirs)
{
    thread_assert(&NET);
    int32_t count = 0;
    for (int i = 0; i < in->dirs_count; i++)
        count += MAX(in->dirs[i].topics_count, 0);
    out->results = alter_replica_log_dirs_topic_result_array(&req->arena, count);
    for (int i = 0; i < in->dirs_count; i++)
        for (int k = 0; k < in->dirs[i].topics_count; k++)
            topic_fill(req, in->dirs[i].path, &in->dirs[i].topics[k],
                       &out->results[out->results_count++]);
    request_reply(req);
}
