/* Creates topics automatically. */
#include "broker/handlers/topics/topic_create.h"

#include "broker/core/config/config.h"
#include "broker/core/requests/request_quota.h"
#include "broker/features/offsets_topic/topic.h"
#include "coord/metadata/command.h"
#include "proto/base/rng.h"

void topic_create_default(struct request *req, struct submissions *all, const struct slice *name,
                          request_submitted *done)
{
    struct create_topic c = {
        .name = *name,
        .topic_id = rng_system_uuid(),
        .partitions = (int32_t)config_number(req->parts->config, CONFIG_NUM_PARTITIONS),
        .replication_factor = (int16_t)config_number(req->parts->config, CONFIG_REPLICATION_FACTOR),
    };
    if (offsets_topic_is_meant(req->image, *name)) {
        c.partitions = OFFSETS_TOPIC_PARTITIONS;
        c.replication_factor = offsets_topic_replicas(req->image);
        offsets_topic_prepare(&c, &req->arena);
    }
    /* The client does not see a quota error for an automatic creation, so it is slowed down
     * afterwards instead. */
    CHECK(request_count_partitions(req, INT16_MAX, c.partitions) == ERR_NONE);
    submissions_add_custom(req, all, COMMAND(create_topic, &c), done, (void *)name);
}
