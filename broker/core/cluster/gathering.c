/* Judges whether the brokers of a starting cluster are there. */
#include "broker/core/cluster/gathering.h"

#include "broker/core/config/first_topics.h"
#include "coord/image/cordon.h"
#include "coord/image/min_isr.h"
#include "coord/metadata/placement.h"
#include "coord/quorum/quorum.h"

int gathering_takers(const struct image *img)
{
    int count = 0;
    FOR_EACH (b, img->brokers, img->brokers_count)
        count += placement_allows(img, (*b)->node_id) && !drain_is_wanted(img, (*b)->node_id);
    return count;
}

int16_t gathering_unset_replicas(int brokers_count)
{
    return (int16_t)MAX(1, MIN(brokers_count, GATHERING_REPLICAS));
}

int16_t gathering_replicas(const struct config *c, int brokers_count)
{
    if (c->is_set[CONFIG_REPLICATION_FACTOR])
        return (int16_t)config_number(c, CONFIG_REPLICATION_FACTOR);
    return gathering_unset_replicas(brokers_count);
}

int gathering_minimum(const struct image *img)
{
    return min_isr_of(img, MIN_ISR_UNSET, gathering_unset_replicas(gathering_takers(img)), 0);
}

int gathering_expected(const struct config *c, int voters_count)
{
    struct slice rest = slice_from_text(config_text(c, CONFIG_CREATE_TOPICS));
    struct first_topic topic;
    int expected = MAX(voters_count, gathering_replicas(c, voters_count));
    while (first_topic_next(&rest, &topic) > 0)
        expected = MAX(expected, (int)topic.replication_factor);
    return expected;
}

int gathering_awaited(const struct config *c, int voters_count)
{
    int expected = gathering_expected(c, voters_count);
    bool is_both = c->is_controller && c->is_broker;
    return is_both ? expected : MAX(expected, gathering_replicas(c, GATHERING_REPLICAS));
}

enum cluster_start gathering_judge(const struct image *img, int expected)
{
    int serving = 0, down = 0;
    if (img == nullptr)
        return CLUSTER_NOBODY_SERVES;
    FOR_EACH (b, img->brokers, img->brokers_count) {
        serving += !(*b)->fenced;
        down += (*b)->fenced && !(*b)->starting;
    }
    if (serving == 0)
        return CLUSTER_NOBODY_SERVES;
    /* A broker that is starting may be the controller a moment later, and some clients only know
     * the brokers of their first answer. The first topics should also be spread over brokers that
     * have not registered yet. Most brokers are needed to give the partitions their leaders. */
    int coming = MAX(img->brokers_count, img->topics_count == 0 ? expected : 0);
    bool awaits = serving + down < coming || 2 * serving < img->brokers_count;
    return awaits ? CLUSTER_GATHERS : CLUSTER_STARTED;
}

bool gathering_lacks(const struct image *img, int expected, int replicas)
{
    return replicas > img->brokers_count && replicas <= expected;
}

bool gathering_holds_clients(const struct config *c, const struct quorum_status *status)
{
    if (status->voters_count == 0) /* it has no metadata log yet */
        return c->is_controller;
    return status->voters_count == 1 &&
           quorum_status_votes(status, (int32_t)config_number(c, CONFIG_NODE_ID));
}
