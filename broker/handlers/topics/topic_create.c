/* Creates topics automatically. */
#include "broker/handlers/topics/topic_create.h"

#include "broker/core/cluster/first_topics.h"
#include "broker/core/cluster/gathering.h"
#include "broker/core/requests/request_gate.h"
#include "broker/core/requests/request_quota.h"
#include "broker/features/offsets_topic/topic.h"
#include "coord/metadata/command.h"
#include "proto/base/rng.h"

static struct create_topic command_of(const struct request *req, struct slice name,
                                      int brokers_count, struct image_config *policy)
{
    struct create_topic c = {.name = name, .partitions = -1, .replication_factor = -1};
    first_topic_defaults(req->parts->config, brokers_count, &c, policy);
    return c;
}

bool topic_create_is_coming(const struct request *req, struct slice name, bool created)
{
    struct image_config policy;
    return first_topic_is_coming(req->parts->config, req->image, name) ||
           (created && request_gate_awaits_brokers(
                           req, command_of(req, name, request_gate_brokers_expected(req), &policy)
                                    .replication_factor));
}

void topic_create_default(struct request *req, struct submissions *all, const struct slice *name,
                          request_submitted *done)
{
    struct image_config policy;
    struct create_topic c = command_of(req, *name, gathering_takers(req->image), &policy);
    c.topic_id = rng_system_uuid();
    if (offsets_topic_is_meant(*name)) {
        c.partitions = OFFSETS_TOPIC_PARTITIONS;
        c.replication_factor = offsets_topic_replicas(req->image);
        offsets_topic_prepare(&c, &req->arena);
    }
    /* The client does not see a quota error for an automatic creation, so it is slowed down
     * afterwards instead. */
    CHECK(request_count_partitions(req, INT16_MAX, c.partitions) == ERR_NONE);
    submissions_add_custom(req, all, COMMAND(create_topic, &c), done, (void *)name);
}
