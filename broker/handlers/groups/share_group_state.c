/* Requests of brokers to the coordinator of share groups' state. No broker here is such a
 * coordinator, so each partition of a request gets NOT_COORDINATOR. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/request.h"

#define NO_COORDINATOR SLICE("This is not the correct coordinator")

/* The five requests and responses all have these fields, and differ only in others. */
#define REFUSE_EACH_PARTITION(name)                                                                \
    HANDLER(name)                                                                                  \
    {                                                                                              \
        thread_assert(&NET);                                                                       \
        int topics = in->group_id.size > 0 ? in->topics_count : 0;                                 \
        enum error_code err =                                                                      \
            access_check(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_CLUSTER_ACTION);                  \
        out->results = name##_topic_result_array(&req->arena, topics);                             \
        out->results_count = topics;                                                               \
        for (int i = 0; i < topics; i++) {                                                         \
            int count = in->topics[i].partitions_count;                                            \
            out->results[i].topic_id = in->topics[i].topic_id;                                     \
            out->results[i].partitions = name##_partition_result_array(&req->arena, count);        \
            out->results[i].partitions_count = count;                                              \
            for (int k = 0; k < count; k++) {                                                      \
                struct name##_partition_result *o = &out->results[i].partitions[k];                \
                o->partition = in->topics[i].partitions[k].partition;                              \
                o->error_code = (int16_t)(err != ERR_NONE ? err : ERR_NOT_COORDINATOR);            \
                o->error_message = err != ERR_NONE ? SLICE_NULL : NO_COORDINATOR;                  \
            }                                                                                      \
        }                                                                                          \
        request_reply(req);                                                                        \
    }

REFUSE_EACH_PARTITION(initialize_share_group_state)
REFUSE_EACH_PARTITION(read_share_group_state)
REFUSE_EACH_PARTITION(write_share_group_state)
REFUSE_EACH_PARTITION(delete_share_group_state)
REFUSE_EACH_PARTITION(read_share_group_state_summary)
