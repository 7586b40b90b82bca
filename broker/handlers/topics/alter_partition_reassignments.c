/* AlterPartitionReassignments (KIP-455) moves partitions to other brokers, or cancels a move. */
#include <stdio.h>

#include "broker/core/requests/request.h"
#include "broker/core/requests/submissions.h"
#include "coord/metadata/command.h"
#include "coord/metadata/metadata.h"
#include "coord/metadata/placement.h"

/* Refuses brokers whose log folders are all cordoned. As in Kafka, this includes a broker that has
 * the partition already. The metadata itself has no such rule, because draining and balancing must
 * still be able to move the other replicas. */
static enum error_code check_cordons(const struct image *img, const struct alter_reassignment *c,
                                     struct reason *reason)
{
    for (int32_t i = 0; i < c->replicas_count; i++) {
        if (placement_allows(img, c->replicas[i]))
            continue;
        return reason_refuse(reason, ERR_INVALID_REPLICA_ASSIGNMENT,
                             "The assignment names broker %d, whose log dirs are all cordoned",
                             c->replicas[i]);
    }
    return ERR_NONE;
}

static void one_alter(struct request *req, struct submissions *all, struct slice topic,
                      const struct alter_partition_reassignments_partition *in,
                      struct alter_partition_reassignments_partition_result *o)
{
    thread_assert(&NET);
    const struct alter_partition_reassignments_request *whole = req->in;
    struct alter_reassignment c = {
        .topic = topic,
        .partition = in->partition_index,
        .replicas = in->replicas,
        .replicas_count = in->replicas_count,
        .allow_factor_change = whole->allow_replication_factor_change,
    };
    struct reason reason = {};
    enum error_code err = metadata_check_alter_reassignment(req->image, &c, &reason);
    if (err == ERR_NONE)
        err = check_cordons(req->image, &c, &reason);
    o->partition_index = in->partition_index;
    o->error_code = (int16_t)err;
    if (err != ERR_NONE) {
        o->error_message =
            reason.text[0] != '\0' ? arena_text(&req->arena, reason.text) : SLICE_NULL;
        return;
    }
    struct buffer command = {0};
    command_encode_alter_reassignment(&command, &c);
    submissions_await_handover(req, all, topic, c.partition);
    submissions_add(req, all, &command, &o->error_code, &o->error_message);
}

HANDLER(alter_partition_reassignments)
{
    thread_assert(&NET);
    if (req->image == nullptr) {
        out->error_code = ERR_NOT_CONTROLLER;
        request_reply(req);
        return;
    }
    struct submissions *all = submissions_new(req, in->timeout_ms, request_reply);
    out->allow_replication_factor_change = in->allow_replication_factor_change;
    out->responses =
        alter_partition_reassignments_topic_result_array(&req->arena, in->topics_count);
    out->responses_count = in->topics_count;
    for (int i = 0; i < in->topics_count; i++) {
        const struct alter_partition_reassignments_topic *t = &in->topics[i];
        struct alter_partition_reassignments_topic_result *o = &out->responses[i];
        o->name = t->name;
        o->partitions =
            alter_partition_reassignments_partition_result_array(&req->arena, t->partitions_count);
        o->partitions_count = t->partitions_count;
        for (int k = 0; k < t->partitions_count; k++)
            one_alter(req, all, t->name, &t->partitions[k], &o->partitions[k]);
    }
    submissions_end(req, all);
}
