/* See state_topic.h. */
#include "broker/features/queues/state/state_topic.h"

#include "coord/controller/own_topics.h"
#include "coord/image/topic_name.h"
#include "coord/metadata/command.h"
#include "coord/metadata/metadata.h"

const struct image_topic *state_topic_find(const struct image *img)
{
    const struct image_topic *t = image_find_topic(img, QUEUES_TOPIC);
    return topic_holds_queues(t) ? t : nullptr;
}

/* Returns the first state partition whose preferred leader is this broker, or -1. `states` may be
 * NULL. */
static int32_t state_partition_of(const struct image_topic *states, int32_t node_id)
{
    for (int32_t i = 0; states != nullptr && i < states->partitions_count; i++)
        if (states->partitions[i].replicas[0] == node_id)
            return i;
    return -1;
}

/* Returns the broker that the next but `skip` new state partition is for, or -1. */
static int32_t homeless(const struct image *img, const struct image_topic *states, int32_t skip)
{
    if ((states != nullptr ? states->partitions_count : 0) + skip >= img->brokers_count)
        return -1;
    FOR_EACH (b, img->brokers, img->brokers_count)
        if (own_topic_may_use(img, *b) && state_partition_of(states, (*b)->node_id) < 0 &&
            skip-- == 0)
            return (*b)->node_id;
    return -1;
}

int32_t state_partition_choose(const struct image *img, const struct image_topic *topic,
                               int32_t partition)
{
    const struct image_topic *states = state_topic_find(img);
    int32_t count = states != nullptr ? states->partitions_count : 0;
    int32_t leader = topic->partitions[partition].replicas[0];
    int32_t state_partition = state_partition_of(states, leader);
    for (int32_t i = 0, next; state_partition < 0 && (next = homeless(img, states, i)) >= 0; i++)
        if (next == leader)
            state_partition = count + i;
    return state_partition >= 0 ? state_partition : partition % MAX(count, 1);
}

/* New partitions must have as many replicas as the first one. Returns false if they cannot. */
static bool assign(const struct image *img, const struct image_topic *states, int32_t i,
                   struct command_assignment *out)
{
    int32_t first = homeless(img, states, i);
    out->partition_index = (states != nullptr ? states->partitions_count : 0) + i;
    out->broker_ids[0] = first;
    int count = own_topic_fill(img, out->partition_index, out->broker_ids, first >= 0);
    out->broker_ids_count = states != nullptr ? metadata_new_partition_factor(img, states) : count;
    return count > 0 && count >= out->broker_ids_count;
}

bool state_topic_extend(const struct image *img, int32_t state_partition, struct uuid id,
                        struct buffer *command)
{
    const struct image_topic *states = state_topic_find(img);
    int32_t count = states != nullptr ? states->partitions_count : 0,
            more = state_partition + 1 - count;
    while (homeless(img, states, more) >= 0)
        more++;
    struct command_assignment *all = mem_alloc(sizeof(*all) * (size_t)more);
    int32_t *ids = mem_alloc(sizeof(*ids) * (size_t)more * OWN_TOPIC_REPLICAS);
    bool assigned = true;
    for (int32_t i = 0; i < more; i++) {
        all[i].broker_ids = ids + (size_t)i * OWN_TOPIC_REPLICAS;
        assigned = assign(img, states, i, &all[i]) && assigned;
    }
    memcpy(&id, QUEUES_TOPIC_ID, strlen(QUEUES_TOPIC_ID));
    if (states != nullptr)
        command_encode_create_partitions(
            command,
            &(struct create_partitions){QUEUES_TOPIC, count + more, all, assigned ? more : -1});
    else if (assigned)
        command_encode_create_topic(command, &(struct create_topic){.name = QUEUES_TOPIC,
                                                                    .topic_id = id,
                                                                    .partitions = -1,
                                                                    .replication_factor = -1,
                                                                    .assignments = all,
                                                                    .assignments_count = more});
    free(all);
    free(ids);
    return states != nullptr || assigned;
}
