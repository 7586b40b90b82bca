/* See home_topic.h. */
#include "broker/shares/home_topic.h"

#include "coord/image/cordon.h"
#include "coord/image/topic_name.h"
#include "coord/metadata/command.h"

#define REPLICAS 3

const struct image_topic *home_topic_find(const struct image *img)
{
    const struct image_topic *t = image_find_topic(img, QUEUES_TOPIC);
    return topic_holds_queues(t) ? t : NULL;
}

static bool takes_replicas(const struct image *img, const struct image_broker *b)
{
    return !b->fenced && !b->shutting_down && !cordon_is_whole(img, b->node_id) &&
           !drain_is_wanted(img, b->node_id);
}

/* Returns the first home whose preferred leader is this broker, or -1. `homes` may be NULL. */
static int32_t home_of(const struct image_topic *homes, int32_t node_id)
{
    for (int32_t i = 0; homes != NULL && i < homes->partitions_count; i++)
        if (homes->partitions[i].replicas[0] == node_id)
            return i;
    return -1;
}

/* Returns the broker that the next but `skip` new home is for, or -1. */
static int32_t homeless(const struct image *img, const struct image_topic *homes, int32_t skip)
{
    if ((homes != NULL ? homes->partitions_count : 0) + skip >= img->brokers_count)
        return -1;
    FOR_EACH (b, img->brokers, img->brokers_count)
        if (takes_replicas(img, *b) && home_of(homes, (*b)->node_id) < 0 && skip-- == 0)
            return (*b)->node_id;
    return -1;
}

int32_t home_choose(const struct image *img, const struct image_topic *topic, int32_t partition)
{
    const struct image_topic *homes = home_topic_find(img);
    int32_t count = homes != NULL ? homes->partitions_count : 0;
    int32_t leader = topic->partitions[partition].replicas[0];
    int32_t home = home_of(homes, leader);
    for (int32_t i = 0, next; home < 0 && (next = homeless(img, homes, i)) >= 0; i++)
        if (next == leader)
            home = count + i;
    return home >= 0 ? home : partition % MAX(count, 1);
}

/* 0: the broker has a replica or takes none. 1: its rack has one. 2: neither. */
static int fitness(const struct image *img, const struct image_broker *b, const int32_t *replicas,
                   int count)
{
    int fit = takes_replicas(img, b) ? 2 : 0;
    FOR_EACH (id, replicas, count) {
        const struct image_broker *other = image_find_broker(img, *id);
        if (*id == b->node_id)
            return 0;
        if (other != NULL && !slice_is_null(b->rack) && slice_equal(other->rack, b->rack))
            fit = MIN(fit, 1);
    }
    return fit;
}

/* Adds the brokers that follow the one at `position`, other racks first. Returns the new count. */
static int replicas_fill(const struct image *img, int position, int32_t *replicas, int count)
{
    for (; count < REPLICAS; count++) {
        int best = 0;
        for (int i = 0; i < img->brokers_count; i++) {
            const struct image_broker *b = img->brokers[(position + i) % img->brokers_count];
            int fit = fitness(img, b, replicas, count);
            if (fit > best)
                replicas[count] = b->node_id;
            best = MAX(best, fit);
        }
        if (best == 0)
            break;
    }
    return count;
}

bool home_topic_replicate(const struct image *img, int32_t home, struct buffer *command)
{
    const struct image_partition *p = &home_topic_find(img)->partitions[home];
    int32_t replicas[REPLICAS];
    if (p->replicas_count >= REPLICAS || p->adding_count + p->removing_count > 0)
        return false;
    memcpy(replicas, p->replicas, sizeof(*replicas) * (size_t)p->replicas_count);
    struct alter_reassignment c = {.topic = QUEUES_TOPIC,
                                   .partition = home,
                                   .replicas = replicas,
                                   .replicas_count =
                                       replicas_fill(img, home, replicas, p->replicas_count),
                                   .allow_factor_change = true};
    if (c.replicas_count > p->replicas_count)
        command_encode_alter_reassignment(command, &c);
    return c.replicas_count > p->replicas_count;
}

/* New partitions must have as many replicas as the first one. Returns false if they cannot. */
static bool assign(const struct image *img, const struct image_topic *homes, int32_t i,
                   struct command_assignment *out)
{
    int32_t first = homeless(img, homes, i);
    out->partition_index = (homes != NULL ? homes->partitions_count : 0) + i;
    out->broker_ids[0] = first;
    int count = replicas_fill(img, out->partition_index, out->broker_ids, first >= 0);
    out->broker_ids_count = homes != NULL ? homes->partitions[0].replicas_count : count;
    return count > 0 && count >= out->broker_ids_count;
}

bool home_topic_extend(const struct image *img, int32_t home, struct uuid id,
                       struct buffer *command)
{
    const struct image_topic *homes = home_topic_find(img);
    int32_t count = homes != NULL ? homes->partitions_count : 0, more = home + 1 - count;
    while (homeless(img, homes, more) >= 0)
        more++;
    struct command_assignment *all = mem_alloc(sizeof(*all) * (size_t)more);
    int32_t *ids = mem_alloc(sizeof(*ids) * (size_t)more * REPLICAS);
    bool assigned = true;
    for (int32_t i = 0; i < more; i++) {
        all[i].broker_ids = ids + (size_t)i * REPLICAS;
        assigned = assign(img, homes, i, &all[i]) && assigned;
    }
    memcpy(&id, QUEUES_TOPIC_ID, strlen(QUEUES_TOPIC_ID));
    if (homes != NULL)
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
    return homes != NULL || assigned;
}
