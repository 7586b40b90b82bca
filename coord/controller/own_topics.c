/* See own_topics.h. */
#include "coord/controller/own_topics.h"

#include "coord/image/cordon.h"
#include "coord/image/topic_name.h"
#include "coord/metadata/command.h"

bool own_topic_may_use(const struct image *img, const struct image_broker *b)
{
    return !b->fenced && !b->shutting_down && !cordon_is_whole(img, b->node_id) &&
           !drain_is_wanted(img, b->node_id);
}

/* 0: the broker has a replica or takes none. 1: its rack has one. 2: neither. */
static int fitness(const struct image *img, const struct image_broker *b, const int32_t *replicas,
                   int count)
{
    int fit = own_topic_may_use(img, b) ? 2 : 0;
    FOR_EACH (id, replicas, count) {
        const struct image_broker *other = image_find_broker(img, *id);
        if (*id == b->node_id)
            return 0;
        if (other != nullptr && !slice_is_null(b->rack) && slice_equal(other->rack, b->rack))
            fit = MIN(fit, 1);
    }
    return fit;
}

int own_topic_fill(const struct image *img, int position, int32_t *replicas, int count)
{
    for (; count < OWN_TOPIC_REPLICAS; count++) {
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

/* The brokers take turns as the preferred leader. */
static void leader_prefer(const struct image *img, int32_t index, int32_t *replicas, int count)
{
    int32_t leader = img->brokers[index % img->brokers_count]->node_id;
    for (int i = 1; i < count; i++) {
        if (replicas[i] == leader) {
            replicas[i] = replicas[0];
            replicas[0] = leader;
        }
    }
}

bool own_topic_replicate(const struct image *img, const struct image_topic *t, int32_t index,
                         struct buffer *command)
{
    const struct image_partition *p = &t->partitions[index];
    int32_t replicas[OWN_TOPIC_REPLICAS];
    if (p->replicas_count >= OWN_TOPIC_REPLICAS || p->adding_count + p->removing_count > 0 ||
        !topic_follows_brokers(t))
        return false;
    memcpy(replicas, p->replicas, sizeof(*replicas) * (size_t)p->replicas_count);
    int count = own_topic_fill(img, index, replicas, p->replicas_count);
    if (count == p->replicas_count)
        return false;
    if (!topic_holds_queues(t)) /* each partition of that topic is meant for one broker */
        leader_prefer(img, index, replicas, count);
    struct alter_reassignment c = {.topic = t->name,
                                   .partition = index,
                                   .replicas = replicas,
                                   .replicas_count = count,
                                   .allow_factor_change = true};
    command_encode_alter_reassignment(command, &c);
    return true;
}
